/** The installed service recovers twelve containers of one node. A script then makes the same restores and starts. */

import assert from 'node:assert/strict';
import { parseDocument } from 'yaml';
import * as z from 'zod';
import { shellQuote } from '../../../lib/system/sh.ts';
import { pathOf } from '../cluster.ts';
import { commandIn, DEFAULT_SETUP, inbox, paste, setUp } from '../default-setup.ts';
import type { Guest } from '../guest.ts';
import { run } from '../on-nodes.ts';
import { Sequence, type Context } from '../sequence.ts';
import { addBallast, slowDownRestores } from '../slow-restores.ts';

const OPTIONS = { ...DEFAULT_SETUP, topologies: ['three'] } as const;
const GUESTS_PER_TARGET = 6;
/** A slot counts as idle if it stays free for as long as the service's polls are apart. */
const IDLE_SECONDS = 10;
const SCRIPT_VMIDS = 9_000_000;

const Task = z.object({ starttime: z.number(), endtime: z.number() });

/** The guests that go to one node, which by default restores one at a time. */
interface Queue {
  readonly node: string;
  readonly guests: Guest[];
}

export const wholeNode = new Sequence('whole-node', OPTIONS, async (t) => {
  const { cluster, step } = t;
  const [home, second, host = second] = t.nodes;
  const queues = [second, host].map((node): Queue => ({ node, guests: [] }));
  for (let round = 0; round < GUESTS_PER_TARGET; round++)
    await Promise.all(
      queues.map(async ({ guests }, index) => {
        const guest = await t.createContainer(`web${round * queues.length + index + 1}`, { node: home });
        await addBallast(t, guest);
        guests.push(guest);
      }),
    );
  await setUp(t);
  await step('turn automatic failover on', () => editInventory(t, host, queues));
  await slowDownRestores(t);

  const received = inbox(t);
  await step(`${home} fails`, async () => {
    await cluster.crash(home);
    await commandIn(t, received, 'proxwarden (?:failover|fence)');
  });

  const gaps = await step('the service recovers all guests after the confirmation', () =>
    measure(t, 'the service', queues, () => run(t, host, `fence confirm ${home}`)),
  );

  await step('stop the service and its copies', async () => {
    const all = queues.flatMap(({ guests }) => guests);
    for (const { name } of all)
      await t.until(`the failover of ${name} ends`, () => received().includes(`${name} is running on`));
    await paste(t, host, 'systemctl stop proxwarden.timer proxwarden');
    for (const guest of all) {
      await cluster.call('POST', `${pathOf(await guest.expect({}))}/status/stop`);
      await t.until(`${guest.name} is stopped`, () => guest.copies().length === 0);
    }
  });

  await step('a script makes the same restores and starts', () =>
    measure(t, 'the script', queues, () => Promise.all(queues.map((queue) => restoreByScript(t, queue)))),
  );
  assert.ok(Math.max(...gaps) < IDLE_SECONDS, `the service left a slot idle for ${Math.max(...gaps)} s`);
});

async function editInventory(t: Context, host: string, queues: readonly Queue[]): Promise<void> {
  const file = await paste(t, host, 'grep -l ^guests: /etc/proxwarden/inventory/*.yaml');
  const document = parseDocument(await paste(t, host, `cat ${file}`));
  document.setIn(['defaults', 'failover', 'auto'], true);
  for (const { node, guests } of queues)
    for (const { name } of guests) document.setIn(['guests', name, 'nodes'], [node, t.nodes[0]]);
  await paste(t, host, `printf %s ${shellQuote(document.toString())} >${file}.new && mv ${file}.new ${file}`);
  await run(t, host, 'validate');
}

/** Starts each copy while the next is restored. */
async function restoreByScript({ cluster, site }: Context, { node, guests }: Queue): Promise<void> {
  const backups = await cluster.column(`/nodes/${node}/storage/${site.storage.backup}/content`, 'volid');
  for (const guest of guests) {
    const vmid = SCRIPT_VMIDS + guest.vmid;
    const ostemplate = backups.findLast((volid) => new RegExp(`\\b${guest.vmid}\\b`).test(volid));
    assert.ok(ostemplate !== undefined, `${guest.name} has no backup`);
    const params = { vmid, ostemplate, restore: 1, storage: site.storage.local };
    await cluster.call('POST', `/nodes/${node}/lxc`, params, { everySeconds: 0.5 });
    await cluster.begin('POST', `${pathOf({ node, vmid })}/status/start`);
  }
}

/** Reports the time from `recover` until the last guest responds. Returns the seconds between consecutive restores. */
async function measure(
  t: Context,
  who: string,
  queues: readonly Queue[],
  recover: () => Promise<unknown>,
): Promise<number[]> {
  const since = Math.floor(t.now() / 1000);
  await recover();
  for (const { node, guests } of queues)
    for (const guest of guests)
      await guest.expect({ node, marker: guest.name }, { seconds: 900, everySeconds: 0.2 });
  const end = Math.round(t.now() / 1000);
  const gaps: number[] = [];
  let first = end;
  for (const { node, guests } of queues) {
    const listed = await t.cluster.get(
      `/nodes/${node}/tasks?typefilter=vzrestore&since=${since}`,
      z.array(Task),
    );
    assert.equal(listed.length, guests.length, `the number of restores on ${node}`);
    let freeSince: number | undefined;
    for (const { starttime, endtime } of listed.toSorted((a, b) => a.starttime - b.starttime)) {
      first = Math.min(first, starttime);
      if (freeSince !== undefined) gaps.push(starttime - freeSince);
      freeSince = endtime;
    }
  }
  const load = await paste(t, t.nodes[1], "cut -d' ' -f1,2 /proc/loadavg");
  t.note(
    `${who}: the last guest responded after ${end - since} s, ${end - first} s after the first restore began`,
  );
  t.note(`${who}: seconds between restores: ${gaps.join(' ')}; load over 1 and 5 minutes: ${load}`);
  return gaps;
}
