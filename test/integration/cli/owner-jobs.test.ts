/** `init` replaces an owner's job only with something as good, and `uninstall` gives it back. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { archiveHome, ct } from './archive-home.ts';
import { jobsOf, removeFromInventory, runJobCommands, setInInventory, uninstall } from './owner-acts.ts';

const AGREE = [[/Disable the job/, 'yes']] as const;

async function homeOf(t: TestContext, settings: readonly string[] = [], nodes = ['pve1', 'pve2']) {
  const home = await archiveHome(t, {
    nodes,
    containers: [ct(101, 'web', 'pve1', 1), ct(102, 'dns', 'pve2', 1)],
    jobs: [{ id: 'week', storage: 'local', prune: { 'keep-last': 7 } }],
  });
  await home.steps('wait 48h', `api PUT /cluster/backup/week comment=mine ${settings.join(' ')}`.trim());
  const onLocal = (): string[] =>
    home.stage.lab.storages.archives.flatMap(({ storage, volid }) => (storage === 'local' ? volid : []));
  return { ...home, onLocal, setup: await home.init(AGREE) };
}

for (const [what, settings, isEnabled, said] of [
  ['a job for all guests', [], 1, /week is enabled again/],
  ['a job that misses a guest', ['vmid=101'], 1, /No job backs up dns/],
  ['a job without the mark', ['enabled=0'], 0, /week is disabled, and creates no backups/],
] as const)
  test(`after uninstall, each guest gets backups and keeps its archives: ${what}`, async (t) => {
    const { stage, steps, onLocal } = await homeOf(t, settings);
    assert.equal((await jobsOf(stage))[0]?.enabled, 0);
    const [before, text] = [onLocal(), await uninstall(t, stage)];
    assert.match(text, said);
    assert.deepEqual(
      (await jobsOf(stage)).map(({ enabled, comment }) => [enabled, comment]),
      [[isEnabled, 'mine']],
    );
    await runJobCommands(stage, text);
    await steps('wait 24h');
    assert.deepEqual([onLocal().slice(0, 4), onLocal().length], [before, 6]);
  });

test('a job whose next run would use the reserve stays disabled', async (t) => {
  const { stage, steps, squeeze } = await homeOf(t);
  squeeze('pve1', 7);
  await steps('wait 1m');
  assert.match(await uninstall(t, stage), /free \S+ MiB on pve1.*pvesm free.*week --enabled 1/);
  assert.equal((await jobsOf(stage))[0]?.enabled, 0);
});

for (const setting of ['script=/root/hook', 'mode=stop', 'exclude-path=/srv'])
  test(`init does not offer to disable a job with ${setting}`, async (t) => {
    const { stage, setup } = await homeOf(t, [setting]);
    assert.doesNotMatch(setup.prompts.join(), /Disable/);
    assert.equal((await jobsOf(stage))[0]?.enabled, 1);
  });

for (const [key, value] of [
  ['mode', 'observe'],
  ['mode', 'off'],
  ['backup.copy.nightly', false],
] as const)
  test(`${key}: ${value} raises one alert, which its command ends`, async (t) => {
    const { stage, nights, inbox, onLocal } = await homeOf(t);
    setInInventory(stage, 'web', key, value);
    await nights(3, 2);
    const alerts = inbox.filter((text) => text.includes('web gets no backups'));
    assert.equal(alerts.length, 1, inbox.join('\n'));
    await runJobCommands(stage, alerts.join());
    await nights(1, 2);
    assert.equal(onLocal().length, 5, alerts.join());
    assert.match(inbox.join(), /backup of web needs no action/);
  });

test('a new guest that the disabled job would have covered raises that alert, which does not guess its size', async (t) => {
  const { stage, steps, polls, inbox } = await homeOf(t);
  await steps('api POST /nodes/pve1/qemu vmid=105 name=fresh scsi0=local-lvm:1');
  for (const hours of [1, 6]) {
    await steps(`wait ${hours}h`);
    await polls(2);
  }
  assert.match(inbox.join(), /fresh\S* gets no backups.*check that local has the space.*--vmid 105/);
  assert.match(
    await uninstall(t, stage),
    /enabled again.*check that local has the space for VM 105 \(fresh\),/,
  );
});

for (const edit of ['mode: off', 'removal'])
  test(`the alert for a guest that was failed over gives its copy a job: ${edit}`, async (t) => {
    const home = await homeOf(t);
    const { stage, steps } = home;
    await home.outage();
    await steps('revive pve1', 'wait 2m');
    await home.polls(4);
    if (edit === 'removal') removeFromInventory(stage, 'web');
    else setInInventory(stage, 'web', 'mode', 'off');
    home.inbox.length = 0;
    await home.nights(2, 2);
    await runJobCommands(stage, home.inbox.join());
    assert.deepEqual(
      (await jobsOf(stage)).flatMap(({ enabled, vmid }) => (enabled === 1 ? vmid : [])),
      [String(home.running('web')?.vmid)],
      home.inbox.join('\n'),
    );
  });

test('a job that is printed while its guest’s node is off prunes no archive there', async (t) => {
  const home = await homeOf(t, [], ['pve1', 'pve2', 'pve3']);
  const { stage, steps, onLocal, inbox } = home;
  const before = onLocal();
  // The owner's job then misses web, so that `uninstall` has to advise another one.
  await steps('api PUT /cluster/backup/week vmid=102', 'kill pve1', 'wait 5m');
  setInInventory(stage, 'web', 'mode', 'observe');
  await home.nights(1, 2);
  const text = await uninstall(t, stage);
  assert.match(text, /No job backs up web/);
  assert.doesNotMatch(`${inbox.join()} ${text}`, /keep-last=[12]\b/);
  await steps('revive pve1', 'wait 1h');
  await home.polls(3);
  await runJobCommands(stage, inbox.join());
  await steps('wait 24h');
  const ofWeb = (volids: readonly string[]): string[] => volids.filter((volid) => volid.includes('-101-'));
  assert.deepEqual(ofWeb(onLocal()).slice(0, -1), ofWeb(before));
});

test('a job on local that includes a standby alerts, and its command ends those backups', async (t) => {
  const home = await archiveHome(t, {
    containers: [ct(101, 'web', 'pve1', 1)],
    jobs: [{ id: 'week', storage: 'local', prune: { 'keep-last': 7 } }],
  });
  const { stage, steps, nights, inbox } = home;
  const ofStandbys = (): number => stage.lab.storages.archives.filter(({ vmid }) => vmid !== 101).length;
  const { text } = await home.init([[/Disable the job/, 'no']]);
  assert.match(text.replaceAll(/\s+/g, ' '), /local gets no new ones, so an off-site copy .*Disable the job/);
  setInInventory(stage, 'web', 'standby', { node: 'pve2' });
  await nights(2, 3);
  const before = ofStandbys();
  await runJobCommands(stage, inbox.join());
  await steps('wait 24h');
  assert.deepEqual([before > 0, ofStandbys()], [true, before], inbox.join('\n'));
});

test('init names a smaller job that protects more guests, and leaves the change to the owner', async (t) => {
  const home = await archiveHome(
    t,
    {
      containers: [ct(101, 'web', 'pve1', 5), ct(102, 'dns', 'pve2', 5), ct(103, 'cloud', 'pve1', 36)],
      jobs: [{ id: 'week', storage: 'local', prune: { 'keep-last': 7 } }],
    },
    { pool: 50 },
  );
  const { text } = await home.init(AGREE);
  assert.doesNotMatch(text, /now keep each other/);
  assert.ok(!home.stage.labs.calls.some((call) => /^PUT \S*cluster.backup/.test(call)));
  await runJobCommands(
    home.stage,
    /A smaller backup job week .*?proxwarden init/.exec(text)?.[0] ?? assert.fail(text),
  );
  await home.init(AGREE);
  await home.nights(1, 6);
  assert.ok(home.keepers('web').length + home.keepers('dns').length > 0);
});
