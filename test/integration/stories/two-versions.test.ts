/** After a failover, the original and its copy each have data that the other lacks. */

import assert from 'node:assert/strict';
import { story, type Play } from '../../compare/directed.ts';

const ADOPT = 'proxwarden adopt web 101';
const LOST = /changes that the failover lost/;

async function failOver(play: Play): Promise<void> {
  await play.home.step('kill pve1');
  await play.minutes(5);
  await play.owner.recover();
  await play.minutes(4);
  assert.equal(play.running?.node, 'pve2');
}

story('the return of a node, and cleanup, name the changes on its original', { nodes: 3 }, async (play) => {
  await failOver(play);
  const received = play.listen();
  await play.home.step('revive pve1');
  await play.minutes(5);
  assert.match(received().at(-1)?.text ?? '', LOST);
  assert.match((await play.run('cleanup web --now --dry-run')).output.replaceAll(/\s+/g, ' '), LOST);
});

story('the original of a planned move has no such changes', { nodes: 3 }, async (play) => {
  const received = play.listen();
  await play.run('failover web --planned --yes');
  await play.home.step('reboot pve1');
  await play.minutes(5);
  const { output } = await play.run('cleanup web --now --dry-run');
  assert.match(output, /would delete CT 101/);
  assert.doesNotMatch([output, ...received().map(({ text }) => text)].join().replaceAll(/\s+/g, ' '), LOST);
});

story('the lost changes are on the copy whose node has failed', { nodes: 3 }, async (play) => {
  play.edit(['guests', 'web', 'nodes'], ['pve1', 'pve2', 'pve3']);
  await play.firstMove();
  play.breakService('pve1');
  await play.home.step('kill pve2');
  await play.minutes(5);
  await play.run('failover --node pve2');
  assert.equal(play.running?.node, 'pve3');
  play.fixService();
  const received = play.listen();
  await play.home.step('revive pve2');
  await play.minutes(15);
  assert.match(
    received().at(-1)?.text ?? '',
    /old CT 1000101 on pve2.*\nIt has the changes that the failover lost/,
  );
  const plan = (await play.run('cleanup web --now --dry-run')).output.replaceAll(/\s+/g, ' ');
  assert.match(plan, /CT 1000101 on pve2 destroys the only copy of any changes that the failover lost/);
  // The copy that has failed its checks may have served clients. The original was moved without a loss.
  assert.deepEqual(plan.match(/CT \d+(?= on pve\d: destroying it would lose)/g), ['CT 2000101']);
  const later = play.listen();
  const { output } = await play.run('failback web --original-vmid --yes');
  const said = [output, (await play.run('status')).output, ...later().map(({ text }) => text)];
  assert.match(output, /running on pve1 as CT 101; if everything works/);
  assert.doesNotMatch(said.join().replaceAll(/\s+/g, ' '), LOST);
});

for (const end of ['kill pve2', 'stop 1000101 by hand'])
  story(`a choice is a message of its own, with the true periods (${end})`, { nodes: 3 }, async (play) => {
    const { home, stage } = play;
    stage.rules.twoExpected = true;
    play.edit(['defaults', 'failover', 'auto'], false);
    await failOver(play);
    await home.step('revive pve1');
    await play.minutes(30);
    const endedAt = play.now;
    await home.step(end);
    await play.minutes(5);
    const received = play.listen();
    await home.step('start 101 by hand');
    await play.minutes(12);
    const [choice, ...more] = received();
    assert.deepEqual([choice?.isUrgent, choice?.commands, more], [true, [ADOPT], []]);
    assert.equal(stage.state().needs['container web']?.about?.kind, 'two-versions');
    assert.equal(choice?.text.includes('once pve2 is back'), end === 'kill pve2');
    if (end === 'kill pve2') await home.step('revive pve2');
    await play.minutes(5);
    const text = stage.state().needs['container web']?.text ?? '';
    const [, until] =
      /Only CT 1000101 [^.]* from [\d-]+ [\d:]+(?: until ([\d-]+ [\d:]+))?\./.exec(text) ?? assert.fail(text);
    assert.equal(
      until && Date.parse(`${until}Z`),
      end === 'kill pve2' ? undefined : endedAt - (endedAt % 60_000),
    );
    for (const each of received().filter(({ commands }) => commands.includes(ADOPT)))
      assert.ok(each.isUrgent && each.text.includes('Only CT 1000101'), each.text);
    assert.equal((await play.run('adopt web 101')).code, 0);
    await play.minutes(5);
    assert.equal(received().at(-1)?.isUrgent, false);
  });
