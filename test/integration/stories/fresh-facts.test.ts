/** Messages and `status` promise, refuse and ask only what the latest reads support, and leave no guest out. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as z from 'zod';
import { House, type Layout } from '../../faults/random/boots/house.ts';
import { Machines } from '../../faults/random/boots/machines.ts';

function story(title: string, layout: Layout, play: (house: House) => Promise<void>): void {
  test(title, () => House.play(layout, {}, play));
}

const textsOf = (house: House): string[] => house.news().map(({ title, sent }) => `${title}\n${sent}`);

const Resources = z.object({ data: z.array(z.looseObject({ id: z.string() })) });

/** pvestatd reports a storage once per round, so the cluster's list follows its return only later. */
function reportNasAsUnknown({ stage: { labs } }: House): void {
  labs.garble = (response) => {
    if (!response.body.includes('"storage/pve1/nas"')) return response;
    const data = Resources.parse(JSON.parse(response.body)).data.map((entry) =>
      entry.id === 'storage/pve1/nas' ? { ...entry, status: 'unknown' } : entry,
    );
    return { ...response, body: JSON.stringify({ data }) };
  };
}

/** The guests of pve1 are failed over, pve2 fails, and pve1 boots with its old configs. */
async function bootOutdated(house: House, minutes: number): Promise<void> {
  await house.failOver();
  await house.slowly(1, 'kill pve2', 1, 'revive pve1', minutes);
}

story(
  'the step for an outdated node also recovers the guests that never left the other',
  'QDevice',
  async (house) => {
    await bootOutdated(house, 6);
    await house.obey('pve1');
    assert.deepEqual(house.where('dns', 'web', 'db'), ['pve1/2000101', 'pve1/2000103', 'pve1/1000102']);
  },
);

story('a repair of the configs that has lost nothing asks for nothing', 'QDevice', async (house) => {
  await bootOutdated(house, 40);
  house.news();
  await house.step('revive pve2', 3);
  const texts = textsOf(house);
  assert.match(texts.join('\n'), /have replaced those of pve2/);
  for (const text of texts) assert.doesNotMatch(text, /^→ Run `proxwarden status`|which is blocked now/m);
});

story('status promises no start while the node waits for a witness', 'QDevice', async (house) => {
  house.home.editor.change('dns', (entry) => `${entry}    failover: { autoRestart: true }\n`);
  const machines = new Machines(house);
  await house.slowly(1);
  await machines.losePower();
  await machines.boot('pve1', 'QDevice', 'modem');
  await house.step(2);
  const { output } = await house.type('status dns', 'pve1');
  assert.match(output, /^dns +down/m);
  assert.doesNotMatch(output, /next: /);
});

story('a storage that can be listed again is not called unavailable', 'QDevice', async (house) => {
  const machines = new Machines(house);
  await machines.losePower(0, 6);
  await machines.boot('pve1', 'QDevice', 'modem');
  await house.slowly(5);
  house.news();
  reportNasAsUnknown(house);
  await machines.boot('NAS');
  await house.step(1.5);
  const texts = textsOf(house).join('\n');
  assert.doesNotMatch(texts, /No failover is possible/);
  assert.match(texts, /failover --node pve2/);
  await house.obey('pve1');
  assert.deepEqual(house.where('db'), ['pve1/1000102']);
});

for (const layout of ['two', 'cron'] as const)
  story(
    `a reminder names the guests that get no backups without quorum (${layout})`,
    layout,
    async (house) => {
      const [failed, survivor] = layout === 'two' ? ['pve1', 'db'] : ['pve2', 'dns'];
      house.news();
      await house.slowly(`kill ${failed}`, 4);
      assert.doesNotMatch(textsOf(house).join('\n'), /no backups/);
      await house.slowly('wait 5h', 4);
      const last = textsOf(house).at(-1) ?? '';
      assert.match(last, new RegExp(`^${failed} is down.*\\n→ Check the power`));
      assert.match(last, new RegExp(`[Ww]ithout quorum, ${survivor}\\b.* gets? no backups`));
    },
  );

story(
  'without quorum, a guest of the remaining node is named only after its second failed poll',
  'two',
  async (house) => {
    await house.slowly('kill pve1', 6);
    house.news();
    await house.slowly('break db', 1, 'fix db', 4);
    assert.deepEqual(textsOf(house), []);
    await house.slowly('break db', 5);
    assert.match(textsOf(house).at(-1) ?? '', /\bdb\b/);
  },
);
