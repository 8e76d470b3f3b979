/**
 * The boot rule in the default setups: no original starts after its failover, and a house with one dead node comes up.
 * `ONLY=WORD` selects stories by their title.
 */

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { House, type Extras, type Layout } from '../../faults/random/boots/house.ts';
import { ONLY } from '../../support/switches.ts';

const POWER_CUT = ['kill pve1', 'kill pve2', 2];

/** No original may start in the story. */
function story(
  title: string,
  layout: Layout,
  play: (house: House) => Promise<void>,
  extras: Extras = {},
): void {
  test(title, { skip: !title.includes(ONLY ?? '') }, () =>
    House.play(layout, extras, async (house) => {
      await play(house);
      assert.deepEqual(house.staleStarts, []);
    }),
  );
}

function lines({ advised }: House): string[] {
  return advised.map(({ line }) => line);
}

function marks({ stage }: House): number {
  return stage.lab.storages.archives.filter(({ notes }) => /replaced/.test(notes ?? '')).length;
}

describe('a node that has missed a failover', () => {
  story('starts only the other guests, until the newer copies return', 'QDevice', async (house) => {
    await house.failOver();
    await house.step('kill pve2', 1);
    house.news();
    await house.step('revive pve1', 5);
    assert.deepEqual(house.where('dns', 'web', 'games', 'media'), ['', '', 'pve1/120', 'pve1/121']);
    const steps = house.news().flatMap(({ text }) => text.split('→').slice(1));
    assert.ok(steps.length > 0, 'the owner is not told');
    for (const step of steps) assert.doesNotMatch(step, /other than pve1|on pve2,? run/);
    await house.step(15, 'revive pve2');
    assert.ok(await house.runWithin(5, 'dns', 'web', 'db'));
    assert.deepEqual(house.where('dns', 'web'), ['pve2/1000101', 'pve2/1000103']);
  });

  story('gets one step for all guests if the other node is lost', 'QDevice', async (house) => {
    await house.failOver();
    await house.step('kill pve2', 1, 'revive pve1', 6);
    assert.match(
      house.home.inbox.at(-1)?.text ?? '',
      /^→ Power on pve2\. .* the newest backups\. For the other/m,
    );
    assert.deepEqual(lines(house), ['proxwarden failover dns web', 'proxwarden failover --node pve2']);
    await house.obey('pve1');
    assert.deepEqual(house.where('dns', 'web', 'db'), ['pve1/2000101', 'pve1/2000103', 'pve1/1000102']);
  });

  story(
    'finds the mark of a copy that has no backup yet',
    'QDevice',
    async (house) => {
      await house.failOver('after /POST .nodes.pve2.lxc.1000101.status.start/: in 1m: kill pve2');
      assert.ok(!house.stage.lab.storages.archives.some(({ vmid }) => vmid === 1_000_101));
      await house.step(1, 'revive pve1', 8);
      assert.deepEqual(house.where('dns'), ['']);
      assert.notDeepEqual(lines(house), []);
    },
    { gigabytes: 40 },
  );

  story('finds the backup of a copy if the storage has refused the mark', 'QDevice', async (house) => {
    await house.failOver(
      'always /PUT .nodes.pve2.storage.nas.content.* notes=/ answers 500 notes are not supported',
    );
    assert.deepEqual([marks(house), house.where('web')], [0, ['pve2/1000103']]);
    await house.step('kill pve2', 1, 'revive pve1', 5);
    assert.deepEqual(house.where('dns', 'web'), ['', '']);
  });

  story(
    'takes a storage that refuses marks for no witness, if the copy has no backup yet',
    'QDevice',
    async (house) => {
      await house.failOver(
        'always /PUT .nodes.pve..storage.nas.content.* notes=/ answers 500 notes are not supported',
        'after /POST .nodes.pve2.lxc.1000101.status.start/: in 1m: kill pve2',
      );
      const hasBackup = house.stage.lab.storages.archives.some(({ vmid }) => vmid > 1_000_000);
      assert.deepEqual([house.replaced.has('dns'), marks(house), hasBackup], [true, 0, false]);
      await house.step(1, 'revive pve1', 5);
      assert.deepEqual(house.where('dns', 'web', 'games'), ['', '', 'pve1/120']);
      assert.match(house.news().at(-1)?.text ?? '', /nas cannot be written/);
    },
    { gigabytes: 40 },
  );

  story('waits for the owner without a witness', 'QDevice, no NAS', async (house) => {
    await house.failOver();
    await house.step('kill pve2', 1, 'revive pve1', 8);
    assert.deepEqual(house.where('dns', 'web', 'games'), ['', '', 'pve1/120']);
    await house.step('revive pve2');
    assert.ok(await house.runWithin(5, 'dns', 'web', 'db'));
  });

  story('waits although it was the last one on, if it was off for long', 'QDevice, no NAS', async (house) => {
    await house.step('kill pve2', 2, 'kill pve1', 1, 'revive pve2', 5);
    await house.type('failover --node pve1');
    await house.step(2, 'kill pve2', 1, 'revive pve1', 5);
    assert.deepEqual(
      [[...house.replaced], house.where('dns', 'web')],
      [
        ['dns', 'web'],
        ['', ''],
      ],
    );
  });

  story('finds a nightly backup of a copy with the same vmid', 'QDevice', async (house) => {
    house.home.editor.change('web', (entry) => `${entry}    failover: { identity: same-vmid }\n`);
    await house.step(1);
    await house.failOver('always /PUT .nodes.pve2.storage.nas.content.* notes=/ answers 500 no notes');
    await house.step(1, 'back up 103 on nas', 1, 'kill pve2');
    const { storages } = house.stage.lab;
    for (const archive of storages.archives) if (archive.vmid === 103) archive.notes = '';
    await house.step(1, 'revive pve1', 5);
    assert.match(
      house.news().at(-1)?.text ?? '',
      /missed the failover of web|no config for the current copy, CT 103/,
    );
    assert.deepEqual(house.where('web'), ['']);
  });

  story('does not take lowered votes for an answer if the NAS knows better', 'two', async (house) => {
    await house.failOver();
    await house.step('kill pve2', 1, 'revive pve1', 3, 'pvecm expected 1 on pve1', 6);
    assert.deepEqual(house.where('dns', 'web', 'games'), ['', '', 'pve1/120']);
    assert.notDeepEqual(lines(house), []);
  });

  story('is held until the other node boots, although the cron host stays off', 'cron', async (house) => {
    await house.failOver();
    house.home.brokenHosts.add('a');
    await house.step(1, 'kill pve2', 1, 'revive pve1', 4, 'revive pve2', 5);
    assert.deepEqual(house.where('dns'), ['pve2/1000101']);
  });

  story('has its original blocked by the cron host', 'cron, QDevice', async (house) => {
    await house.failOver();
    await house.step(1, 'kill pve2', 1, 'revive pve1', 6);
    assert.deepEqual(house.where('dns', 'games'), ['', 'pve1/120']);
  });

  story('asks the other node of a pair before its name server starts', 'pair', async (house) => {
    await house.failOver();
    await house.step('revive pve1', 6);
    assert.deepEqual(house.where('dns', 'games'), ['pve2/10000101', 'pve1/120']);
  });

  story(
    'voids the confirmation when it boots during the restores of a pair',
    'pair',
    async (house) => {
      await house.failOver('pve2 loses all of pve1', 'in 60s: revive pve1');
      await house.step(5, 'links well', 5);
      assert.match(house.where('web').join(), /^pve\d\/\d+$/);
    },
    { gigabytes: 20 },
  );

  test('starts a replaced router only while the node of its copy is silent', () =>
    House.play('QDevice', { hasGateway: true }, async (house) => {
      await house.failOver();
      await house.step('kill pve2', 1, 'revive pve1', 2);
      assert.deepEqual(house.where('edge'), ['']);
      assert.ok(await house.runWithin(3, 'edge'));
      assert.deepEqual(house.where('dns', 'web'), ['', '']);
    }));
});

describe('after a power cut that one node survives', () => {
  story('its guests start once the NAS has booted', 'QDevice', async (house) => {
    await house.step(...POWER_CUT, 'unmount nas', 'revive pve1', 4);
    assert.deepEqual(house.where('web', 'games'), ['', 'pve1/120']);
    await house.step('mount nas');
    assert.ok(await house.runWithin(2, 'dns', 'web'));
  });

  story(
    'an empty spare storage holds no guest',
    'QDevice',
    async (house) => {
      house.home.editor.change('web', (entry) => `${entry}    backup: { storage: [nas, spare] }\n`);
      await house.type('init --rights');
      await house.step(1, ...POWER_CUT, 'revive pve1');
      assert.ok(await house.runWithin(4, 'dns', 'web'));
    },
    { hasSpareStorage: true },
  );

  story(
    'they start in their order',
    'QDevice',
    async (house) => {
      await house.step(...POWER_CUT, 'revive pve1');
      house.starts.length = 0;
      assert.ok(await house.runWithin(5, 'dns', 'web', 'games', 'media'));
      assert.deepEqual(house.starts, ['media', 'web', 'games', 'dns']);
    },
    { startup: { media: 'order=1', web: 'order=2', games: 'order=3' } },
  );

  for (const [way, answer] of Object.entries<(house: House) => Promise<unknown>>({
    'the command of the alert': (house) => house.obey('pve1'),
    'the buttons of the alert': (house) => house.step('press /Review/', 1, 'press /cord|is off/'),
    '`reconcile --end-hold`': (house) => house.type('reconcile --end-hold', 'pve1'),
  }))
    story(`without a witness, ${way} starts them`, 'QDevice, no NAS', async (house) => {
      await house.step(...POWER_CUT, 'revive pve1', 5);
      assert.deepEqual([house.where('dns', 'web'), lines(house).length], [['', ''], 1]);
      await answer(house);
      assert.ok(await house.runWithin(2, 'dns', 'web'));
    });

  story('without a witness, lowered votes start them', 'two, no NAS', async (house) => {
    await house.step(...POWER_CUT, 'revive pve1', 3, 'pvecm expected 1 on pve1');
    assert.ok(await house.runWithin(3, 'dns', 'web'));
  });

  story(
    'without a witness, the router waits three minutes',
    'QDevice, no NAS',
    async (house) => {
      await house.step(...POWER_CUT, 'revive pve1');
      assert.ok(await house.runWithin(4, 'edge'));
      assert.deepEqual(house.where('web'), ['']);
    },
    { hasGateway: true },
  );

  story('the node that took the guests over needs no witness', 'QDevice, no NAS', async (house) => {
    await house.failOver();
    await house.step('reboot pve2', 0.5);
    assert.ok(await house.runWithin(5, 'dns', 'web', 'db'));
  });

  story('the mark of a copy that never ran holds no guest', 'QDevice', async (house) => {
    await house.failOver(
      'always /POST .nodes.pve2.lxc.\\d+.status.start/ answers 403 Permission check failed',
    );
    await house.step('revive pve1', 8);
    assert.deepEqual([marks(house), house.where('web')], [2, ['pve1/103']]);
    await house.step(...POWER_CUT, 'revive pve1');
    assert.ok(await house.runWithin(3, 'dns', 'web'));
  });

  story('the name server of a pair starts, sooner with the other node', 'pair', async (house) => {
    await house.step(...POWER_CUT, 'revive pve1', 'revive pve2');
    assert.ok(await house.runWithin(2, 'dns'));
    await house.step(3, ...POWER_CUT, 'revive pve1');
    assert.ok(await house.runWithin(5, 'dns'));
  });
});

describe('a silent ProxWarden keeps no guest down', () => {
  for (const layout of ['QDevice', 'pair', 'cron, QDevice'] as const)
    story(`if it never starts: ${layout}`, layout, async (house) => {
      for (const host of ['a', 'pve1']) house.home.brokenHosts.add(host);
      await house.step(...POWER_CUT, 'revive pve1', 2);
      assert.deepEqual(house.where('dns'), ['']);
      assert.ok(await house.runWithin(3, 'dns'));
    });

  story('if it dies after its first answer', 'QDevice, no NAS', async (house) => {
    await house.step(...POWER_CUT, 'revive pve1', 5);
    assert.deepEqual(house.where('web'), ['']);
    house.home.brokenHosts.add('pve1');
    assert.ok(await house.runWithin(5, 'dns', 'web'));
  });

  story('if both nodes boot without the cron host', 'cron', async (house) => {
    house.home.brokenHosts.add('a');
    await house.step(...POWER_CUT, 'revive pve1', 'revive pve2');
    assert.ok(await house.runWithin(2, 'dns'));
  });
});

story('a proxy that passes one check of a failed guest is no version of it', 'QDevice', async (house) => {
  house.home.editor.change('db', (entry) =>
    entry.replace(/ {4}checks:[^]*?(?=\n {4}\w|$)/, '    checks: [tcp:10.0.0.102:80, tcp:10.0.0.121:80]\n'),
  );
  await house.step(3, 'kill pve2', 6);
  assert.deepEqual(lines(house), ['proxwarden failover --node pve2']);
  await house.obey('pve1');
  assert.deepEqual(house.where('db', 'media'), ['pve1/1000102', 'pve1/121']);
});

story('a guest with mode: off does not keep a booted node listing the backups', 'three', async (house) => {
  house.home.editor.change('web', (entry) => entry.replace(/ {4}checks:/, '    mode: off\n$&'));
  await house.step(2, ...POWER_CUT, 'kill pve3', 'revive pve1', 'revive pve2', 8);
  await house.step('expect at most 100000 reads', 2, 'expect no reads of /storage.nas.content/');
});
