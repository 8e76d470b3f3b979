/** Compares a standby with Proxmox's own HA: the time from the same node crash to the first response. All waits have their defaults. */

import assert from 'node:assert/strict';
import * as z from 'zod';
import type { Guest } from '../guest.ts';
import { Sequence } from '../sequence.ts';

const TARGET = 0.25;
/** `init` writes this interval. A crash in its middle takes the average time to be noticed. */
const INTERVAL_SECONDS = 10;

/** What the installed timer runs every minute. */
const TIMER_COMMAND = `check-and-failover --for 55s --every ${INTERVAL_SECONDS}s --detach`;

const History = z.array(
  z.object({
    kind: z.string(),
    steps: z.array(z.object({ step: z.string(), tookMs: z.number().nullable() })),
  }),
);
const HaStatus = z.array(
  z.object({
    type: z.string(),
    node: z.string().optional(),
    state: z.string().optional(),
    status: z.string(),
  }),
);

export const benchmark = new Sequence(
  'benchmark',
  { topologies: ['three', 'two-qdevice'], access: ['token'], onlyByName: true },
  async (t) => {
    const { cluster, proxwarden, step } = t;
    const [home, other] = t.nodes;
    const { shared } = t.site.storage;
    if (shared === undefined) return t.skip("Proxmox's HA needs shared storage for containers");

    const web = await t.createContainer('web', { node: home });
    const managed = await t.createContainer('managed', { node: home, storage: shared });
    await step("set up Proxmox's HA", async () => {
      await cluster.call('POST', '/cluster/ha/resources', { sid: `ct:${managed.vmid}`, state: 'started' });
      await t.until('HA manages the container', async () => {
        const rows = await cluster.get('/cluster/ha/status/current', HaStatus);
        return (
          rows.some(({ type, state }) => type === 'service' && state === 'started') &&
          rows.some(({ type, node, status }) => type === 'lrm' && node === home && status.includes('active'))
        );
      });
    });

    await step('set up a standby', async () => {
      await proxwarden.init();
      proxwarden.configure({
        ...(await proxwarden.equipment()),
        'guests.web.standby': { node: other },
        // A node usually has other guests, whose checks the fence waits for, too.
        'guests.managed': {
          vmid: managed.vmid,
          mode: 'observe',
          checks: [{ http: `http://${managed.address}/` }],
        },
      });
      await proxwarden.run('backup web');
      await proxwarden.run('standby refresh');
      await proxwarden.pollUntil('web is healthy', ({ code }) => code === 0);
    });

    await step('crash', async () => {
      const timer = { polls: proxwarden.start(TIMER_COMMAND), startedAt: t.now() };
      await t.until('the first poll ends', () => timer.polls.output() !== '', { everySeconds: 0.1 });
      await t.sleep(INTERVAL_SECONDS / 2);
      const crashedAt = t.now();
      await cluster.crash(home);
      const downtime = async (guest: Guest): Promise<number> => {
        const responds = (): Promise<string | null> => {
          if (t.now() - timer.startedAt >= 60_000)
            Object.assign(timer, { polls: proxwarden.start(TIMER_COMMAND), startedAt: t.now() });
          return guest.read();
        };
        await t.until(`${guest.name} responds`, responds, { seconds: 480, everySeconds: 0.1 });
        return (t.now() - crashedAt) / 1000;
      };
      const [standby, ha] = await Promise.all([downtime(web), downtime(managed)]);
      timer.polls.kill();
      await web.expect({ node: other, marker: 'web' });
      assert.notEqual((await managed.expect({ marker: 'managed' })).node, home);
      const steps = (await proxwarden.json('history web', History)).flatMap((one) =>
        one.kind === 'failover' ? one.steps : [],
      );
      const slow = steps.filter(({ tookMs }) => tookMs !== null && tookMs >= 500);
      t.note(slow.map(({ step: name, tookMs }) => `${name} ${tookMs} ms`).join(', '));
      // Virtual time is exact: the checks of the other guest must have timed out during the preflight.
      if (!t.isReal)
        assert.ok(!slow.some(({ step: name }) => name.startsWith('fence')), 'the fence waited again');
      const ratio = standby / ha;
      t.note(
        `standby ${standby.toFixed(1)} s, Proxmox HA ${ha.toFixed(1)} s: ${ratio.toFixed(2)} ×; ` +
          `the target of ${TARGET} × is ${ratio <= TARGET ? 'met' : 'missed'}`,
      );
    });
  },
);
