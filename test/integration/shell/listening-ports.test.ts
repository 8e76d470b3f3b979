/** The script that lists a container's ports, with this process in the role of the container. */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createServer } from 'node:net';
import { hostname } from 'node:os';
import { test } from 'node:test';
import { parseListeningPorts } from '../../../lib/shell/listening-ports.ts';
import { scriptOf } from '../../../lib/shell/scripts.ts';
import { listen, script } from '../../support/observe/probe-helpers.ts';

test('the script reads the kernel’s list, in which a port on loopback does not count', async (t) => {
  const port = await listen(t, createServer());
  const { dir } = script(t, 'lxc-info', `echo ${process.pid}`);
  const words = scriptOf({ kind: 'list-ports', vmid: 101 }, hostname().replace(/\..*/, ''), '/nonexistent');
  const output = execFileSync('/bin/sh', ['-c', ...words], {
    env: { PATH: `${dir}:/usr/bin:/bin` },
    encoding: 'utf8',
  });
  assert.ok(!parseListeningPorts(output).includes(port));
  assert.ok(parseListeningPorts(output.replaceAll('0100007F', '6500000A')).includes(port));
});

test('a port is listed once for IPv4 and IPv6', () => {
  const six = ['0', '01000000', 'FFFF00000100007F'].map(
    (address, index) => `${address.padStart(32, '0')}:005${index}`,
  );
  assert.deepEqual(parseListeningPorts(['00000000:20C0', '00000000:0050', ...six].join('\n')), [80, 8384]);
});
