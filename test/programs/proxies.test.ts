/** A failover and a failback in the lab, through the real nginx and Caddy. */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { examplePorts } from '../../lib/lab/control/example.ts';
import { openInside } from '../support/e2e/in-process.ts';
import { told } from '../support/e2e/stage.ts';
import { freePort, tcp } from '../support/lab/sockets.ts';
import { identity } from '../support/observe/probe-helpers.ts';

const TEMP_PATHS = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
  (kind) => `${kind}_temp_path ${kind};`,
);
const PROXIES = {
  '/usr/sbin/nginx': {
    args: '-e stderr -p . -c proxy.conf',
    config: (sites: string) => `daemon off; master_process off; pid nginx.pid; events {}
      http { access_log off; ${TEMP_PATHS.join(' ')} ssl_certificate cert.pem; ssl_certificate_key key.pem; ${sites} }`,
    site: (port: number, node: number) =>
      `server { listen 127.0.0.1:${port} ssl; location / { proxy_pass https://127.0.0.1:${node}; } }`,
  },
  '/usr/bin/caddy': {
    args: 'run --adapter caddyfile --config proxy.conf',
    config: (sites: string) => `{\nadmin off\nauto_https off\n}\n${sites}`,
    site: (port: number, node: number) => `https://:${port} {
      bind 127.0.0.1
      tls cert.pem key.pem
      reverse_proxy https://127.0.0.1:${node} {
        transport http {
          tls_insecure_skip_verify
        }
      }
    }`,
  },
};

for (const [program, { args, config, site }] of Object.entries(PROXIES))
  test(
    `a failover and a failback through ${program}`,
    { skip: !existsSync(program) && 'it is not installed' },
    async (t) => {
      const stage = await openInside(t, { speed: 20 });
      const nodes = Object.values(examplePorts(stage.portBase).api).slice(0, 3);
      const base = await freePort(0, 1, 2);
      const { cert, key } = await identity({ addresses: ['127.0.0.1'] });
      const inventory = nodes
        .reduce(
          (text, port, n) => text.replace(`:${port}`, `:${base + n}`),
          readFileSync(join(stage.dir, 'home.yaml'), 'utf8'),
        )
        .replace('ca: .lab/ca.pem', `fingerprint: '${new X509Certificate(cert).fingerprint256}'`);
      const sites = nodes.map((port, n) => site(base + n, port)).join('\n');
      const files = {
        'cert.pem': cert,
        'key.pem': key,
        'proxy.conf': config(sites),
        'inventory/home.yaml': inventory,
      };
      for (const [name, text] of Object.entries(files)) writeFileSync(join(stage.folder, name), text);
      const proxy = spawn(program, args.split(' '), {
        cwd: stage.folder,
        env: { HOME: stage.folder },
        timeout: 240_000,
      });
      t.after(() => proxy.kill('SIGKILL'));
      let log = '';
      proxy.stderr.on('data', (text) => (log += String(text)));
      for (const n of nodes.keys())
        while ((await tcp(base + n)) !== 'open') {
          assert.equal(proxy.exitCode ?? proxy.signalCode, null, log);
          await sleep(50);
        }
      const expectDb = async (line: string, place: string): Promise<void> => {
        const ran = await stage.run(...line.split(' '));
        const copies = stage.lab.running().filter(({ hostname }) => hostname === 'db');
        assert.deepEqual(
          [ran.code, ...copies.map(({ node, vmid }) => `${node}/${vmid}`)],
          [0, place],
          told(ran),
        );
      };

      await expectDb('check-and-failover', 'pve2/103');
      assert.doesNotMatch((await stage.run('doctor')).stdout, /endpoint-|tls-mismatch/);
      await stage.nodeDies('pve2');
      await sleep(600);
      await expectDb('check-and-failover', 'pve1/1000103');
      await stage.nodeReturns('pve2');
      await expectDb('check-and-failover', 'pve1/1000103');
      await expectDb('failback db --original-vmid --yes', 'pve2/103');
      assert.deepEqual(stage.lab.violations, []);
    },
  );
