/** A minimal failover script for comparison: the same API calls in the same order, and nothing else. */

import { Resolver } from 'node:dns/promises';
import { readFileSync } from 'node:fs';
import { Agent, request } from 'undici';
import * as z from 'zod';
import { systemClock } from '../../lib/util/clock.ts';
import { tokenSecret } from '../secrets.ts';
import { TOKEN_ID } from './cluster.ts';

const Input = z.object({
  ca: z.string(),
  ports: z.object({ api: z.record(z.string(), z.number()), plugs: z.number() }),
  service: z.number(),
  story: z.enum(['node failure', 'planned move']),
});
/** How often the script asks whether a task has ended. */
const POLL_MS = 250;

const { ca, ports, service, story } = Input.parse(JSON.parse(process.argv[2] ?? ''));
const dispatcher = new Agent({ connect: { ca: readFileSync(ca) } });
const origin = `https://127.0.0.1:${ports.api['pve2'] ?? 0}`;

async function call(
  method: 'GET' | 'POST' | 'PUT',
  path: string,
  form?: Record<string, string>,
): Promise<unknown> {
  const { statusCode, body } = await request(`${origin}/api2/json${path}`, {
    dispatcher,
    method,
    headers: {
      authorization: `PVEAPIToken=${TOKEN_ID}=${tokenSecret()}`,
      ...(form === undefined ? {} : { 'content-type': 'application/x-www-form-urlencoded' }),
    },
    ...(form === undefined ? {} : { body: new URLSearchParams(form).toString() }),
  });
  const text = await body.text();
  if (statusCode !== 200) throw new Error(`${method} ${path}: ${statusCode} ${text}`);
  return z.object({ data: z.unknown() }).parse(JSON.parse(text)).data;
}

async function task(path: string, form: Record<string, string>): Promise<void> {
  const upid = z.string().parse(await call('POST', path, form));
  const node = upid.split(':')[1] ?? '';
  for (;;) {
    const status = z
      .object({ status: z.string(), exitstatus: z.string().optional() })
      .parse(await call('GET', `/nodes/${node}/tasks/${encodeURIComponent(upid)}/status`));
    if (status.exitstatus !== undefined && status.exitstatus !== 'OK') throw new Error(status.exitstatus);
    if (status.status === 'stopped') return;
    await systemClock.sleep(POLL_MS);
  }
}

async function plug(query: string): Promise<void> {
  const { body } = await request(`http://127.0.0.1:${ports.plugs}/plug/pve1/relay${query}`);
  await body.text();
}

/** Whether the container's name server responds. */
async function answers(): Promise<boolean> {
  const resolver = new Resolver({ timeout: 3000, tries: 1 });
  resolver.setServers([`127.0.0.1:${service}`]);
  try {
    await resolver.resolve('example.org', 'A');
    return true;
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    return false;
  }
}

const content = '/nodes/pve2/storage/nas/content';
const copy = '/nodes/pve2/lxc/1000101';

async function newestBackup(): Promise<string> {
  const listed = z
    .array(z.object({ volid: z.string(), ctime: z.number() }))
    .parse(await call('GET', `${content}?content=backup&vmid=101`));
  return listed.toSorted((a, b) => b.ctime - a.ctime)[0]?.volid ?? '';
}

const dump = { storage: 'nas', compress: 'zstd', remove: '0' };
const begun = performance.now();
let fenceMs = 0;
await call('GET', '/cluster/status');
await call('GET', '/cluster/resources');
if (story === 'node failure') {
  // The node must not respond.
  const asked = call('GET', '/nodes/pve1/status').catch((error: unknown) => {
    if (!(error instanceof Error) || !error.message.includes(': 595 ')) throw error;
  });
  await Promise.all([asked, answers()]);
  const from = performance.now();
  await plug('?turn=off');
  await plug('');
  fenceMs = performance.now() - from;
} else {
  await task('/nodes/pve1/lxc/101/status/shutdown', { timeout: '60' });
  await task('/nodes/pve1/vzdump', { ...dump, vmid: '101', mode: 'stop' });
  await call('PUT', '/nodes/pve1/lxc/101/config', { onboot: '0' });
}
const volid = await newestBackup();
await task('/nodes/pve2/lxc', {
  vmid: '1000101',
  ostemplate: volid,
  restore: '1',
  storage: 'local',
  onboot: '0',
  description: 'a copy',
});
await call('GET', `${copy}/config`);
await task(`${copy}/status/start`, {});
while (!(await answers())) await systemClock.sleep(POLL_MS);
console.log(JSON.stringify({ wallMs: performance.now() - begun, fenceMs }));
await dispatcher.close();
