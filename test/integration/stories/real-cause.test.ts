/** With `init`'s inventory, a message names the real cause and the mildest remedy that works. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { macOf } from '../../../lib/lab/build.ts';
import type { GuestKind } from '../../../lib/model/cluster/guest-kind.ts';
import { Home, nic } from '../../faults/changes/home.ts';
import { atTerminal } from '../../faults/random/default-setup/terminal.ts';

async function homeWith(t: TestContext, kind: GuestKind) {
  const home = new Home(kind);
  t.after(() => home.stage.close());
  await home.init();
  await home.steps('cron');
  home.mails();
  return home;
}

const commandsIn = (text: string) => [...new Set(text.match(/(?<=`)(pct|qm|proxwarden) [^`]+/g))];

for (const auto of [false, true])
  test(`a new static address is named, and causes no restart (auto: ${auto})`, async (t) => {
    const home = await homeWith(t, 'lxc');
    home.set('guests.web.failover.auto', auto);
    await home.configure(`net0=${nic(101, 151)}`);
    await home.steps('at 10.0.0.101:0 nothing', 'at 10.0.0.101:80 nothing', 'cron 8');
    const mails = home.mails().join('\n');
    assert.match(mails, /10\.0\.0\.151/);
    assert.doesNotMatch(mails, /restart|reboot|proxwarden failover/);
  });

test('a VM that ran out of space only needs to be resumed', async (t) => {
  const home = await homeWith(t, 'qemu');
  await home.steps('a pool may run full', 'fill local-lvm on pve1', 'cron 6');
  assert.deepEqual(commandsIn(home.mails().join('\n')), ['qm resume 101']);
  await home.steps('drain local-lvm on pve1', 'cron');
  const { output } = await atTerminal(home.stage, 'status', []);
  assert.doesNotMatch(output, / is full/);
  await home.steps('api POST /nodes/pve1/qemu/101/status/resume', 'cron 2', 'expect exit 0');
});

for (const kind of ['lxc', 'qemu'] as const)
  test(`a failed start is reported with its error (${kind})`, async (t) => {
    const home = await homeWith(t, kind);
    await home.steps('crash 101');
    const net = kind === 'lxc' ? nic(101, 101, 'vmbr3') : `virtio=${macOf(101)},bridge=vmbr3`;
    await home.steps(`api PUT /nodes/pve1/${kind}/101/config net0=${net}`);
    await home.steps(`api POST /nodes/pve1/${kind}/101/status/start`, 'cron 6');
    assert.match(home.mails().join('\n'), /could not start it \(.*(vmbr3|failed)/);
  });

for (const kind of ['lxc', 'qemu'] as const)
  test(`doctor does not advise to unlock a guest during its migration (${kind})`, async (t) => {
    const home = await homeWith(t, kind);
    await home.steps('migrate 101 to pve2 &', 'wait 4s', 'run doctor --verbose');
    await home.steps('expect said /is locked .migrate/', 'expect not said /unlock 101/');
  });

test("a node in place of a guest's name leads to the right command", async (t) => {
  const { stage } = await homeWith(t, 'lxc');
  for (const [line, advice] of [
    ['failover pve1 --dry-run', '`proxwarden failover --node pve1 --dry-run`'],
    ['failback home/pve1', '`proxwarden failback --node home/pve1`'],
    ['maintenance pve2 --for 1h', '`proxwarden maintenance --node pve2 --for 1h`'],
    ['cleanup pve1', '`proxwarden cleanup --node pve1`'],
    ['drill pve1', 'pve1 is a node'],
  ] as const) {
    const { code, output } = await atTerminal(stage, line, []);
    assert.deepEqual([code, output.replaceAll(/\s+/g, ' ').includes(advice)], [2, true], output);
  }
});
