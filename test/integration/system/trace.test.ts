import assert from 'node:assert/strict';
import { test } from 'node:test';
import { execFile } from '../../../lib/system/exec.ts';
import { sh } from '../../../lib/system/sh.ts';
import { withTracer } from '../../../lib/util/trace.ts';

test('a child process is traced with its result, and without its arguments or output', async () => {
  const lines: string[] = [];
  let now = 0;
  const clock = { now: () => (now += 5), sleep: () => Promise.resolve() };
  const options = { env: { PATH: '/usr/bin:/bin' }, timeoutMs: 60_000 };
  await withTracer({ clock, print: (line) => void lines.push(line) }, async () => {
    await execFile({ ...options, file: '/bin/sh', args: ['-c', 'echo password; exit 3'], stdin: '' });
    await sh(options)`echo fetch ${'https://me:password@example.org'}`;
  });
  assert.deepEqual(lines, ['run /bin/sh: exit 3 (5 ms)', 'run echo fetch: exit 0 (5 ms)']);
});
