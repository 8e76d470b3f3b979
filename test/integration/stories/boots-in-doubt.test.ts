/**
 * A node boots alone, and its witness is late or silent. Each story in which a guest starts in doubt has an opposite in
 * which none may. `ONLY=PATTERN` selects stories by their title.
 */

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { CRON_INVENTORY, House, type Extras, type Layout } from '../../faults/random/boots/house.ts';
import { Machines } from '../../faults/random/boots/machines.ts';
import { withBlocks } from '../../support/harness/inventory.ts';
import { ONLY } from '../../support/switches.ts';

interface Story extends Extras {
  /** The guests of pve1 were failed over before the power cut. */
  readonly hasFailedOver?: true;
  /** The originals that start with old data. */
  readonly stale?: readonly string[];
  readonly before?: (house: House) => Promise<unknown> | void;
}

/** `play` begins after a power cut of ten minutes. */
function story(
  title: string,
  layout: Layout,
  { hasFailedOver, stale = [], before, ...extras }: Story,
  play: (house: House, machines: Machines) => Promise<void>,
): void {
  test(title, { skip: !new RegExp(ONLY ?? '').test(title) }, () =>
    House.play(layout, extras, async (house) => {
      const machines = new Machines(house);
      await before?.(house);
      if (hasFailedOver) await house.failOver();
      await machines.losePower(0, 10);
      house.news();
      await play(house, machines);
      assert.deepEqual(
        house.staleStarts.map(({ name }) => name),
        stale,
      );
    }),
  );
}

const ALONE = ['pve1', 'QDevice', 'modem'] as const;
const REPLACED = { hasFailedOver: true } as const;

const setFailover = (name: string, setting: string) => (house: House) =>
  house.home.editor.change(name, (entry) => `${entry}    failover: { ${setting} }\n`);
const lines = ({ advised }: House): string[] => advised.map(({ line }) => line);

describe('votes', () => {
  const SECOND = { hasSecondVote: true };

  story('a second vote is no answer', 'two', { ...SECOND, ...REPLACED }, async (house, machines) => {
    await machines.boot('pve1', 'modem');
    await house.slowly(5);
    await machines.boot('NAS');
    await house.slowly(3);
    assert.deepEqual(house.where('dns', 'web', 'games'), ['', '', 'pve1/120']);
  });

  story(
    'with a second vote, the guests start once the NAS has booted',
    'two',
    SECOND,
    async (house, machines) => {
      await machines.boot('pve1', 'modem');
      await house.slowly(4);
      await machines.boot('NAS');
      assert.ok(await house.runWithin(2, 'dns', 'web'));
    },
  );

  story(
    'with a second vote and no NAS, one command starts them',
    'two, no NAS',
    SECOND,
    async (house, machines) => {
      await machines.boot('pve1', 'modem');
      await house.slowly(5);
      assert.deepEqual(lines(house), ['proxwarden failover --node pve2']);
      assert.match(house.news().at(-1)?.text ?? '', /pve1 runs no backup or replication job/);
      await house.obey('pve1');
      assert.ok(await house.runWithin(2, 'dns', 'web'));
    },
  );

  story('votes that a script lowers at each boot are no answer', 'two', REPLACED, async (house, machines) => {
    await machines.boot('pve1', 'modem');
    await house.slowly(0.5, 'pvecm expected 1 on pve1', 6);
    assert.deepEqual(house.where('dns', 'web', 'games'), ['', '', 'pve1/120']);
  });
});

describe('what the witness or the alert needs', () => {
  const NAMED = { usesDns: true, isNasNamed: true };
  /** `init` leaves a backup server unprotected. */
  const protectVault = async (house: House): Promise<void> => {
    const vault = '  vault: { vmid: 106, nodes: [pve2, pve1], checks: [tcp:10.0.0.9:80] }\n';
    house.home.editor.change('web', (entry) => entry + vault);
    await house.step(2);
    assert.match((await house.type('status')).output, /^vault {2}/m);
  };

  for (const [what, extras] of Object.entries<Story>({
    'the name server of the NAS': NAMED,
    'the guest that is the NAS': { vaultOn: 'pve1', before: protectVault },
    'a NAS that is a guest, and its name server': { ...NAMED, vaultOn: 'pve1' },
    'a name server that only an automatic restart starts': {
      ...NAMED,
      offAtBoot: ['dns'],
      before: setFailover('dns', 'auto: true'),
    },
    'a name server with `autostart: proxwarden`': {
      ...NAMED,
      before: async (house) => {
        setFailover('dns', 'autostart: proxwarden')(house);
        await house.step(3);
        assert.match(
          house.stage.lab.localNode('pve1').readConfigs()['nodes/pve1/lxc/101.conf'] ?? '',
          /^onboot: 0/m,
        );
      },
    },
  }))
    story(`${what} starts, and then the others`, 'QDevice', extras, async (house, machines) => {
      await machines.boot('pve1', 'QDevice', 'NAS');
      await house.step(2.5);
      assert.deepEqual(house.where('dns', 'web'), ['', '']);
      assert.ok(await house.runWithin(5.5, 'dns', 'web'));
    });

  story(
    'the name server frees no replaced guest',
    'QDevice',
    { ...NAMED, ...REPLACED, stale: ['dns'] },
    async (house, machines) => {
      await machines.boot(...ALONE, 'NAS');
      await house.slowly(8);
      assert.deepEqual(house.where('dns', 'web'), ['pve1/101', '']);
      assert.match(house.news().at(-1)?.text ?? '', /CT 101 on pve1 is running with old data/);
    },
  );

  story(
    'a name server that nothing needs waits for a slow NAS',
    'QDevice',
    { usesDns: true, ...REPLACED },
    async (house, machines) => {
      await machines.boot('pve1', 'QDevice');
      await house.slowly(6);
      await machines.boot('NAS');
      await house.slowly(2);
    },
  );

  for (const layout of ['QDevice, no NAS', 'pair'] as const)
    story(
      `the ntfy server starts, and its alert names the rest: ${layout}`,
      layout,
      { hasNtfyGuest: true },
      async (house, machines) => {
        await machines.boot(...ALONE);
        await house.slowly(9);
        assert.deepEqual([house.where('ntfy', 'web'), lines(house).length], [['pve1/105', ''], 1]);
      },
    );

  story(
    'a replaced ntfy server stays stopped',
    'QDevice',
    { hasNtfyGuest: true, ...REPLACED },
    async (house, machines) => {
      await machines.boot(...ALONE, 'NAS');
      await house.slowly(8);
      assert.deepEqual(house.where('ntfy'), ['']);
    },
  );

  const checkWebAt = (host: string) => async (house: House) => {
    const checks = `[tcp:10.0.0.103:80, tcp:${host}:80]`;
    house.home.editor.change('web', () => `  web: { vmid: 103, nodes: [pve2, pve1], checks: ${checks} }\n`);
    await house.step(2);
  };

  story(
    'a guest that is checked through the router is no gateway',
    'QDevice',
    { hasGateway: true, before: checkWebAt('10.0.0.254'), ...REPLACED, stale: ['edge'] },
    async (house, machines) => {
      await machines.boot(...ALONE, 'NAS');
      await house.slowly(6);
      assert.deepEqual(house.where('web', 'edge'), ['', 'pve1/104']);
    },
  );

  story(
    'a guest that is checked through the ntfy server is not needed',
    'QDevice',
    { hasNtfyGuest: true, before: checkWebAt('10.0.0.7') },
    async (house, machines) => {
      await machines.boot(...ALONE);
      await house.slowly(9);
      assert.deepEqual(house.where('web', 'ntfy'), ['', 'pve1/105']);
      assert.match(house.news().at(-1)?.text ?? '', /Waiting: dns and web\./);
    },
  );

  story(
    'a failed read blocks no replaced gateway',
    'QDevice',
    { hasGateway: true, ...REPLACED, stale: ['edge'] },
    async (house, machines) => {
      await house.step('2 times /GET .nodes.pve1.network/ answers 500 no such file');
      await machines.boot(...ALONE, 'NAS');
      assert.ok(await house.runWithin(6, 'edge'));
    },
  );

  const pauseRestarts = async (house: House): Promise<void> => {
    setFailover('dns', 'auto: true')(house);
    await house.type('pause');
    await house.step(1);
  };

  story(
    'a pause still prevents such a restart',
    'QDevice',
    { ...NAMED, offAtBoot: ['dns'], before: pauseRestarts },
    async (house, machines) => {
      await machines.boot(...ALONE, 'NAS');
      await house.slowly(8);
      assert.deepEqual(house.where('dns', 'games'), ['', 'pve1/120']);
    },
  );

  const ROUTERS = ['opnsense', 'my-openwrt2', 'router'];
  const OTHERS = ['openrouter-proxy', 'llm-router'];

  story(
    "only a router's name stands for the gateway",
    'QDevice',
    { more: [...ROUTERS, ...OTHERS] },
    async (house, machines) => {
      await machines.boot(...ALONE);
      assert.ok(await house.runWithin(6, ...ROUTERS));
      assert.deepEqual(house.where('web', ...OTHERS), ['', '', '']);
    },
  );

  story(
    'no name overrides a newer copy',
    'QDevice',
    { more: ['opnsense'], ...REPLACED },
    async (house, machines) => {
      await machines.boot(...ALONE, 'NAS');
      await house.slowly(6);
      assert.deepEqual(house.where('opnsense'), ['']);
    },
  );

  story(
    'the three minutes begin with the quorum',
    'QDevice',
    { ...NAMED, ...REPLACED },
    async (house, machines) => {
      await machines.boot('pve1', 'NAS');
      await house.slowly(12);
      await machines.boot('QDevice');
      await house.slowly(1);
      await machines.boot('pve2');
      assert.ok(await house.runWithin(4, 'dns', 'web'));
    },
  );
});

describe('while no alert gets out', () => {
  story(
    'the guests start after 30 minutes, and a later alert says so',
    'QDevice',
    {},
    async (house, machines) => {
      await machines.boot('pve1', 'QDevice');
      await house.slowly(32);
      assert.deepEqual(house.where('dns', 'web'), ['', '']);
      await house.slowly(3);
      assert.deepEqual(house.where('dns', 'web'), ['pve1/101', 'pve1/103']);
      await machines.boot('modem');
      await house.slowly(6);
      assert.match(house.news()[0]?.title ?? '', /^pve1 has started guests without an answer/);
    },
  );

  story('they keep waiting once an alert has arrived', 'QDevice', REPLACED, async (house, machines) => {
    await machines.boot('pve1', 'QDevice');
    await house.slowly(25);
    await machines.boot('modem');
    await house.slowly(5, 'ntfy answers 503', 35);
    assert.deepEqual([house.where('web'), lines(house).length], [[''], 1]);
  });

  story('the 30 minutes begin with the quorum', 'QDevice', REPLACED, async (house, machines) => {
    await machines.boot('pve1');
    await house.slowly(25);
    await machines.boot('QDevice');
    await house.slowly(15);
    assert.deepEqual(house.where('web', 'games'), ['', 'pve1/120']);
  });

  story('they keep waiting while the other node responds', 'QDevice', {}, async (house, machines) => {
    await machines.boot('pve2');
    await house.slowly(1, 'link of pve2 cut');
    await machines.boot('pve1', 'QDevice');
    await house.slowly(37);
    assert.deepEqual(house.where('web', 'games'), ['', 'pve1/120']);
  });

  story(
    'a guest that Proxmox VE would not start keeps waiting',
    'QDevice',
    { offAtBoot: ['web'], before: setFailover('web', 'auto: true') },
    async (house, machines) => {
      await machines.boot('pve1', 'QDevice');
      await house.slowly(40);
      assert.deepEqual(house.where('dns', 'web'), ['pve1/101', '']);
    },
  );

  story(
    "a pair's guests keep waiting",
    'pair',
    { hasPairNas: true, ...REPLACED, stale: ['dns'] },
    async (house, machines) => {
      await machines.boot('pve1');
      await house.slowly(37);
      assert.deepEqual(house.where('web'), ['']);
    },
  );
});

describe("ProxWarden's own starts", () => {
  const RESTARTED: Story = { offAtBoot: ['dns', 'web'], before: setFailover('web', 'auto: true') };

  story(
    'wait for the witness, while the hold ends',
    'QDevice',
    { ...RESTARTED, ...REPLACED },
    async (house, machines) => {
      await machines.boot(...ALONE);
      await house.slowly(7);
      assert.equal(house.stage.lab.localNode('pve1').isHolding(), false);
      assert.deepEqual([house.where('web'), lines(house).length], [[''], 1]);
    },
  );

  story(
    'wait although the hold has ended in silence',
    'QDevice',
    { ...RESTARTED, ...REPLACED },
    async (house, machines) => {
      house.home.brokenHosts.add('pve1');
      await machines.boot(...ALONE);
      await house.slowly(5);
      house.home.brokenHosts.delete('pve1');
      await house.slowly(8);
      assert.deepEqual([house.where('web'), lines(house).length], [[''], 1]);
    },
  );

  for (const [way, answer] of Object.entries<(house: House, machines: Machines) => Promise<unknown>>({
    'the NAS': (_, machines) => machines.boot('NAS'),
    "the alert's command": (house) => house.obey('pve1'),
    '`--end-hold`': (house) => house.type('reconcile --end-hold', 'pve1'),
  }))
    story(`follow ${way}`, 'QDevice', RESTARTED, async (house, machines) => {
      await machines.boot(...ALONE);
      await house.slowly(5);
      await answer(house, machines);
      assert.ok(await house.runWithin(6, 'web'));
    });
});

describe('a storage that shows a newer copy', () => {
  for (const [title, extras, place] of [
    ["overrides the owner's confirmation in a pair", { ...REPLACED, stale: ['dns'] }, 'pve1/2000103'],
    ['is the only one to hold a confirmed pair', {}, 'pve1/103'],
  ] as const)
    story(title, 'pair', { hasPairNas: true, ...extras }, async (house, machines) => {
      await machines.boot('pve1', 'NAS', 'modem');
      await house.slowly(6);
      await house.obey('pve1');
      await house.slowly(4);
      assert.deepEqual(house.where('web'), [place]);
    });

  const failTwoOver = async (house: House): Promise<void> => {
    await house.slowly('kill pve1', 'kill pve2', 3, 'pvecm expected 1 on pve3', 1);
    for (const node of ['pve1', 'pve2']) await house.type(`failover --node ${node}`, 'pve3');
    assert.deepEqual([...house.replaced].toSorted(), ['db', 'dns', 'web']);
  };

  story('holds the originals of a majority', 'three', { before: failTwoOver }, async (house, machines) => {
    await machines.boot('pve1', 'pve2', 'NAS', 'modem');
    await house.slowly(6);
    assert.deepEqual(house.where('dns', 'db', 'games'), ['', '', 'pve1/120']);
  });

  for (const broken of [[], ['pve1', 'pve2']])
    story(
      `is not awaited by a majority${broken.length === 0 ? '' : ' without ProxWarden'}`,
      'three',
      {},
      async (house, machines) => {
        for (const node of broken) house.home.brokenHosts.add(node);
        await machines.boot('pve1', 'pve2');
        assert.ok(await house.runWithin(2.5, 'dns', 'web', 'db'));
      },
    );

  test('is not awaited after a short reboot of the last node', () =>
    House.play('QDevice', {}, async (house) => {
      await house.failOver();
      await house.step('unmount nas', 1, 'reboot pve2', 1);
      assert.ok(await house.runWithin(3, 'dns', 'web', 'db'));
    }));

  test('is awaited after a short reboot without a network', () =>
    House.play('QDevice', {}, async (house) => {
      await house.slowly('kill pve2', 2, 'unmount nas', 'qdevice gone', 'reboot pve1', 8, 'qdevice back', 3);
      assert.deepEqual(house.where('web', 'games'), ['', 'pve1/120']);
    }));
});

describe('with a separate host', () => {
  const CRON = 'cron, QDevice';

  story('a replaced guest waits for its poll', CRON, REPLACED, async (house, machines) => {
    await machines.boot(...ALONE, 'NAS');
    await house.slowly(6);
    assert.deepEqual(house.where('dns', 'games'), ['', 'pve1/120']);
    await machines.boot('cron host');
    await house.slowly(3);
    assert.equal(house.stage.lab.localNode('pve1').isHolding(), false);
  });

  story('it waits for 30 minutes at most', CRON, { ...REPLACED, stale: ['dns'] }, async (house, machines) => {
    await machines.boot(...ALONE, 'NAS');
    await house.step(29);
    assert.deepEqual(house.where('dns'), ['']);
    assert.ok(await house.runWithin(3, 'dns'));
  });

  for (const hasHost of [false, true])
    story(
      `it keeps waiting if its own configs prevail, ${hasHost ? 'until a poll' : 'without a poll'}`,
      CRON,
      REPLACED,
      async (house, machines) => {
        await machines.boot(...ALONE, 'NAS');
        await house.step(15);
        await machines.boot('pve2', ...(hasHost ? (['cron host'] as const) : []));
        await house.slowly(4);
        const { lab } = house.stage;
        assert.equal(lab.localNode('pve2').readConfigs()['nodes/pve2/lxc/1000101.conf'], undefined);
        assert.deepEqual(
          [house.where('dns', 'db'), lab.localNode('pve1').isHolding()],
          [['', 'pve2/102'], !hasHost],
        );
      },
    );

  const protectEdge = async (house: House): Promise<void> => {
    house.stage.inventory(
      withBlocks(`${CRON_INVENTORY}  edge: { vmid: 104, nodes: [pve2], checks: [tcp:10.0.0.254:80] }\n`),
    );
    await house.step(2);
  };

  story(
    'the poll starts a replaced gateway',
    CRON,
    { hasGateway: true, before: protectEdge, ...REPLACED, stale: ['edge'] },
    async (house, machines) => {
      await machines.boot(...ALONE, 'NAS', 'cron host');
      assert.ok(await house.runWithin(5, 'edge'));
    },
  );

  for (const [title, steps, count] of [
    ['a reinstalled node gets one notification about its hold', ['pvecm delnode pve1', 'pvecm add pve1'], 1],
    ['so does one that polls have seen removed', ['pvecm delnode pve1', 2, 'pvecm add pve1'], 1],
    ['a repaired node gets none', [], 0],
  ] as const)
    test(title, () =>
      House.play('cron', {}, async (house) => {
        await house.failOver();
        await house.slowly(...steps, 'revive pve1', 4, 'reboot pve1', 5);
        const advised = house.news().filter(({ sent }) => sent.includes('`proxwarden init --boot-hold`'));
        assert.equal(advised.length, count);
      }),
    );
});
