/** Puts the checks that `init` chooses for a service through each of its states. Needs namespaces of its own. */

import assert from 'node:assert/strict';
import { exec, spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { promisify } from 'node:util';
import pLimit from 'p-limit';
import { mayBeSlow, withPatience } from '../../../lib/decide/health/slow.ts';
import { isDenied } from '../../../lib/decide/health/unproven-checks.ts';
import { proposeChecks } from '../../../lib/features/setup/observe/ports.ts';
import { check } from '../../../lib/inventory/schema/checks.ts';
import type { ProbeResult } from '../../../lib/model/cluster/observation.ts';
import type { ProbeSpec } from '../../../lib/model/inventory/probe.ts';
import { runProbe } from '../../../lib/observe/checks/probe.ts';
import { execFile } from '../../../lib/system/exec.ts';
import { systemClock } from '../../../lib/util/clock.ts';
import { HOST, type Service } from './servers.ts';

const POLLS = 120;
/** For a server that works, on a busy machine. The resolver waits for longer. */
const PATIENCE_MS = 20_000;

const sh = promisify(exec);
const probe = (spec: ProbeSpec): Promise<ProbeResult> =>
  runProbe(spec, { clock: systemClock, exec: execFile, path: '/usr/bin' });
const probePatiently = (spec: ProbeSpec): Promise<ProbeResult> =>
  probe({ ...spec, timeoutMs: PATIENCE_MS, attempts: 1 });

/** Throws if a working server fails a check, or locks its client out. */
export async function trial(service: Service): Promise<{ isMarked: boolean; notices: string[] }> {
  const silenceNameServer = await setUpNetwork();
  const pid = await start(service);
  const proposed = await proposeChecks(HOST, [], {
    runtime: { probe: probePatiently },
    signal: new AbortController().signal,
    limit: pLimit(32),
  });
  const checks = proposed.map((each) => check.parse(each.check));
  const reviewed = service.reviewed === undefined ? [] : [check.parse(service.reviewed)];
  await poll([...checks, ...reviewed], POLLS);
  await sh(service.client);
  if (service.denied !== undefined) assert.ok(isDenied(await probePatiently(check.parse(service.denied))));
  if (service.harmful !== undefined) {
    await poll([check.parse(service.harmful)], 2 * POLLS);
    await assert.rejects(sh(service.client), /blocked/);
  }
  await silenceNameServer();
  await poll([...checks, ...reviewed], 3);
  if (service.slowDown !== undefined) await assertSlowPasses(checks, service.slowDown);
  const notices: string[] = [];
  for (const [state, signal] of Object.entries({ frozen: 'STOP', killed: 'KILL' })) {
    await signalTree(pid, signal);
    const results = await Promise.all(checks.map((spec) => probe({ ...spec, attempts: 1 })));
    if (results.some((result) => !result.ok && result.unknown !== true && !isDenied(result)))
      notices.push(state);
    for (const spec of reviewed) assert.equal((await probe({ ...spec, attempts: 1 })).ok, false, state);
    // Only UDP gets no response from the kernel.
    assert.ok(
      results.every(({ answered }, index) => answered || checks[index]?.kind === 'dns'),
      state,
    );
  }
  return { isMarked: proposed.some(({ review }) => review !== undefined), notices };
}

/** Invariant 26: a server that is slow fails a poll as a frozen one does, and passes the recheck. */
async function assertSlowPasses(checks: readonly ProbeSpec[], slowDown: string): Promise<void> {
  // On a busy machine, the slow period may be over before a poll begins.
  for (let tries = 0; tries < 5; tries += 1) {
    await sh(slowDown);
    const [polled, rechecked] = await Promise.all([
      Promise.all(checks.map((spec) => probe({ ...spec, attempts: 1 }))),
      Promise.all(checks.map((spec) => probe(withPatience(spec)))),
    ]);
    for (const { ok, reason } of rechecked) assert.ok(ok, reason);
    if (mayBeSlow({ require: 'all' }, polled)) return;
  }
  assert.fail('no poll has timed out');
}

async function poll(checks: readonly ProbeSpec[], times: number): Promise<void> {
  for (let count = 1; count <= times; count += 1)
    for (const result of await Promise.all(checks.map(probePatiently)))
      assert.ok(result.ok, `poll ${count} of ${result.probe}: ${result.reason}`);
}

/** The name server knows no name. When it falls silent, the client gets an address that no server has looked up yet. */
async function setUpNetwork(): Promise<() => Promise<void>> {
  writeFileSync('resolv.conf', 'nameserver 127.0.0.2\noptions timeout:30\n');
  writeFileSync('hosts', '127.0.0.1 localhost\n');
  await sh('mount --bind resolv.conf /etc/resolv.conf && mount --bind hosts /etc/hosts');
  await sh(`ip link set lo up && ip address add ${HOST} dev lo && ip address add 10.0.0.5 dev lo`);
  const server = createSocket('udp4').on('message', (query, { port, address }) => {
    query.writeUInt16BE(0x81_83, 2);
    server.send(query, port, address);
  });
  await once(server.bind(53, '127.0.0.2'), 'listening');
  return async () => {
    server.removeAllListeners('message');
    await sh(`ip route replace local ${HOST} dev lo src 10.0.0.5`);
  };
}

/** Returns the server's process ID once its client gets in. */
async function start({ files = {}, prepare, server, proxy, client }: Service): Promise<number> {
  for (const [name, text] of Object.entries(files)) writeFileSync(name, text);
  if (prepare !== undefined) await sh(prepare);
  const [pid] = [server, ...(proxy === undefined ? [] : [proxy])].map(
    (command) => spawn('sh', ['-c', `exec ${command} >>log 2>&1`], { stdio: 'ignore' }).pid,
  );
  await sh(
    `for try in $(seq 300); do { ${client}; } >said 2>&1 && exit; sleep 0.2; done; tail log said >&2; false`,
  );
  assert.ok(pid !== undefined);
  return pid;
}

/** Waits until the signal has taken effect on every thread. PostgreSQL's children leave its process group. */
async function signalTree(pid: number, signal: string): Promise<void> {
  await sh(`tree() { echo $1; for child in $(pgrep -P $1); do tree $child; done; }
    all=$(tree ${pid} | xargs); kill -${signal} $all
    while ps -L -o state= -p "$all" | grep -q '[^${signal === 'STOP' ? 'T' : ''}Z]'; do sleep 0.05; done`);
}
