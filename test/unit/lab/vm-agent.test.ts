/** Tests the guest agent: whether a system is up, and programs inside it, also without a carrier. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TokenSpec } from '../../../lib/lab/spec.ts';
import { Bench, record, TOKEN } from '../../support/lab/world.ts';
import { VM, vmWorld } from './vm-world.ts';

const AGENT = `${VM}/agent`;
const SERVICE = { kind: 'http', host: '10.0.1.201', port: 8123, body: 'Home' } as const;

function withRights(privileges: TokenSpec['privileges']): Partial<Parameters<typeof vmWorld>[1]> {
  return { tokens: [{ id: 'proxwarden@pve!cli', secret: TOKEN.split('=').at(-1) ?? '', privileges }] };
}

test('an agent ping succeeds once the guest OS is up', async () => {
  const bench = new Bench({ world: vmWorld({ agent: true, bootSeconds: 60 }) });
  assert.deepEqual(await bench.data('pve1', 'POST', `${AGENT}/ping`), { result: {} });
  await bench.task('pve1', 'POST', `${VM}/status/reset`);
  const asked = bench.clock.now();
  const silent = await bench.call('pve1', 'POST', `${AGENT}/ping`);
  assert.equal(silent.statusText, 'QEMU guest agent is not running');
  assert.ok(bench.clock.now() - asked >= 3_000);
  await bench.clock.advance(60_000);
  assert.equal((await bench.call('pve1', 'POST', `${AGENT}/ping`)).status, 200);
  const none = await bench.call('pve2', 'POST', '/nodes/pve2/qemu/202/agent/ping');
  assert.equal(none.statusText, 'No QEMU guest agent configured');
});

test('without a carrier, only a service at the VM’s own address responds', async () => {
  const net0 = 'virtio=BC:24:11:00:00:C9,bridge=vmbr0,link_down=1';
  const world = vmWorld({ agent: true, ip: '10.0.1.201/24', services: [SERVICE], config: { net0 } });
  const bench = new Bench({ world });
  assert.equal(bench.lab.running().find(({ vmid }) => vmid === 201)?.services[0]?.up, false);
  const run = async (url: string): Promise<Record<string, unknown>> => {
    // `command` once for each word.
    const command = ['/bin/wget', '-qO-', url].map((word) => `command=${encodeURIComponent(word)}`).join('&');
    const answer = await bench.clock.run(
      bench.lab.handle('pve1', {
        method: 'POST',
        path: `/api2/json${AGENT}/exec`,
        headers: { authorization: TOKEN },
        body: command,
      }),
    );
    const { pid } = record(record(JSON.parse(answer.body))['data']);
    const status = { pid: Number(pid) };
    assert.deepEqual(await bench.data('pve1', 'GET', `${AGENT}/exec-status`, status), { exited: 0 });
    await bench.clock.advance(1_000);
    const ended = record(await bench.data('pve1', 'GET', `${AGENT}/exec-status`, status));
    const again = await bench.call('pve1', 'GET', `${AGENT}/exec-status`, status);
    assert.equal(again.statusText, 'Agent error: PID ld does not exist', 'read once');
    return ended;
  };
  const own = await run('http://10.0.1.201:8123/');
  assert.deepEqual([own['exitcode'], own['out-data']], [0, 'Home']);
  const out = await run('http://10.0.1.1/');
  assert.deepEqual(
    [out['exitcode'], out['err-data']],
    [1, "can't connect to remote host (10.0.1.1): No route to host\n"],
  );
});

test('ping and exec need different privileges, and both may come from the pool', async () => {
  const asked = async (
    privileges: TokenSpec['privileges'],
    verb: string,
    pve: 8 | 9 = 9,
  ): Promise<string> => {
    const more = { ...withRights(privileges), pve };
    const bench = new Bench({ world: vmWorld({ agent: true, pool: 'copies' }, more) });
    const form = verb === 'exec' ? { command: '/bin/true' } : {};
    return (await bench.call('pve1', 'POST', `${AGENT}/${verb}`, form)).statusText;
  };
  const vms = { '/vms': ['VM.Audit'] };
  assert.equal(
    await asked(vms, 'ping'),
    'Permission check failed (/vms/201, VM.GuestAgent.Audit|VM.GuestAgent.Unrestricted)',
  );
  assert.equal(
    await asked({ '/vms': ['VM.GuestAgent.Audit'] }, 'exec'),
    'Permission check failed (/vms/201, VM.GuestAgent.Unrestricted)',
  );
  assert.equal(await asked({ '/vms': ['VM.GuestAgent.Audit'] }, 'ping'), 'OK');
  assert.equal(await asked({ ...vms, '/pool/copies': ['VM.GuestAgent.Unrestricted'] }, 'exec'), 'OK');
  // Before 9, a single privilege allows all of it.
  for (const verb of ['ping', 'exec']) {
    const refused = 'Permission check failed (/vms/201, VM.Monitor)';
    assert.equal(await asked({ '/vms': ['VM.GuestAgent.Unrestricted'] }, verb, 8), refused);
    assert.equal(await asked({ ...vms, '/pool/copies': ['VM.Monitor'] }, verb, 8), 'OK');
  }
});
