/**
 * Makes each change before a failover, while failed over and after the failback. Two days later the guest's node fails.
 * The guest must recover from its newest backup, if necessary after the remedy that a notification had named.
 * By default a sample runs. SOAK=1 runs all, and ONLY=PATTERN those with a matching name.
 */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { fc } from '../seeded.ts';
import { ONLY, SHOW, SOAK } from '../support/switches.ts';
import { Home } from './changes/home.ts';
import { CHANGES, PHASES, type Change, type Phase } from './changes/table.ts';

/** No node has failed when these would be sent. */
const SUPPOSED_FACT =
  /report pve\d as offline|is powered off|probably off|--accept-data-loss|failover --node/;
const FOLLOWED = /^.*ProxWarden has made a change for .*\n/;

/** As root, `init` would install the service on the machine that runs the tests. */
function runAsOrdinaryUser(t: TestContext): void {
  const { geteuid } = process;
  t.after(() => void Object.assign(process, { geteuid }));
  process.geteuid = () => 1000;
}

async function play(
  home: Home,
  { make, alert, remedy, blinds, harmless }: Change,
  phase: Phase,
): Promise<void> {
  await home.init();
  if (phase !== 'before a failover') {
    await home.outage('pve1');
    await home.steps('expect exit 0', 'revive pve1', 'wait 1m', 'cron 2');
  }
  if (phase === 'after the failback') await home.steps('run failback --node pve1 --yes', 'expect exit 0');
  await home.steps('cron');
  home.mails();

  const before = home.inventory;
  await make(home);
  await home.steps(...(blinds ? ['cron 12'] : ['cron', 'wait 24h', 'cron', 'wait 24h', 'cron 2']));
  const mails = home.mails();
  for (const mail of mails) home.stage.note('inbox', mail);
  assert.doesNotMatch(mails.join('\n'), SUPPOSED_FACT);
  if (blinds) {
    await home.steps('run status');
    assert.notEqual(home.stage.exit, 0, 'status succeeds');
  }
  if (alert === undefined) {
    assert.deepEqual(
      mails.filter((mail) => !FOLLOWED.test(mail)),
      [],
    );
    await remedy?.(home);
  } else if (phase !== harmless) {
    for (const part of alert) assert.match(mails.join('\n'), part);
    if (remedy === undefined) home.inventory = before;
    else await remedy(home);
    await home.steps('cron');
  }

  const { node, vmid } = home.web;
  const newest = home.stage.backup(vmid, 1);
  await home.outage(node);
  assert.notEqual(home.web.node, node);
  const restores = home.stage.labs.calls.filter((call) => / (archive|ostemplate)=/.test(call));
  assert.ok(restores.at(-1)?.includes(newest), `${newest} was not restored`);
}

const all = Object.entries(CHANGES).flatMap(([name, change]) =>
  PHASES.map((phase) => ({ name: `${name}, ${phase}`, change, phase })),
);
const chosen =
  ONLY === undefined && !SOAK
    ? fc.sample(fc.subarray(all, { minLength: 10, maxLength: 10 }), 1).flat()
    : all.filter(({ name }) => new RegExp(ONLY ?? '').test(name));

for (const { name, change, phase } of chosen)
  test(name, async (t) => {
    runAsOrdinaryUser(t);
    const home = new Home(change.kind ?? 'lxc');
    t.after(() => {
      if (SHOW) console.log(`# ${name}\n${home.stage.finish()}`);
      home.stage.close();
    });
    await play(home, change, phase);
  });

test('the refusal of an old backup leads to the newer ones on the storage to which the job has moved', async (t) => {
  runAsOrdinaryUser(t);
  const home = new Home('lxc');
  t.after(() => home.stage.close());
  await home.init();
  await home.steps('api PUT /cluster/backup/nightly storage=pbs', 'wait 48h', 'cron');
  await home.outage('pve1');
  await home.steps('expect said /add pbs to backup.storage.*init --rights/');
  home.set('defaults.backup.storage', ['nas', 'pbs']);
  await home.run('init --rights --yes');
  await home.steps('run failover --node pve1 --confirm-off pve1', 'expect restored BACKUP(101,1)');
});
