/** States what each way of starting a guest after a boot costs in a mutual pair. Pure. */

import { KEEP_ONBOOT } from '../../../../decide/remedies/safeguards.ts';
import { ANSWER_SECONDS } from '../../../../model/cluster/boot-hold.ts';
import { mainTargets } from '../../../../model/inventory/notify.ts';
import { listed } from '../../../../util/text.ts';
import { formatDuration } from '../../../../util/units.ts';
import { finding, protectedGuests, type DoctorContext, type GuestContext } from '../context.ts';
import { lossesWhile } from '../dependencies/locate.ts';
import type { DoctorFinding, FindingId, Subject } from '../facts.ts';
import { reactionMs } from '../guests/split-brain-exposure.ts';

export const BOOT_PRICES: readonly FindingId[] = ['boot-waits', 'boot-needs-guest', 'boot-runs-twice'];

export function checkMutualBoot(context: DoctorContext): DoctorFinding[] {
  const { inventory } = context;
  if (inventory.mutual === undefined) return [];
  const about: Subject = { cluster: null, kind: 'runner', name: 'this machine' };
  const guests = protectedGuests(context);
  const waiting = guests.filter(({ guest }) => guest.failover.autostart === 'proxwarden');
  const eager = guests.filter(
    ({ guest: { failover }, detail }) =>
      failover.autostart === 'pve' && failover.returnRisk === 'accepted' && detail?.onboot !== false,
  );
  const needed = waiting.filter((guest) => isNeededAtBoot(context, guest));
  const reaction = formatDuration(Math.max(0, ...eager.map(({ guest }) => reactionMs(guest))));
  const prices: [readonly GuestContext[], (names: string) => DoctorFinding][] = [
    [
      waiting,
      (names) =>
        finding(
          'boot-waits',
          about,
          `after a boot, ProxWarden starts ${names} only once the other node responds, or is confirmed to be off (autostart: proxwarden). If that node had taken a guest over, a confirmation starts the older copy, and you must choose between the two copies when the node returns`,
          'after a confirmation, power the other node on only while the two nodes can reach each other; otherwise two copies could run (split-brain)',
        ),
    ],
    [
      needed,
      (names) =>
        finding(
          'boot-needs-guest',
          about,
          `after a boot without the other node, ${names} would wait for a confirmation, but ProxWarden needs that guest to reach you or a node`,
          `for ${names}, ${KEEP_ONBOOT}`,
        ),
    ],
    [
      eager,
      (names) =>
        finding(
          'boot-runs-twice',
          about,
          `after a boot, the boot hold lets ${names} wait at most ${ANSWER_SECONDS / 60} min for the other node (onboot=1, returnRisk: accepted). If a failed node boots after a failover, and cannot reach the other one in that time, two copies run (split-brain) until it does, and for up to about ${reaction} longer`,
          'set failover.autostart: proxwarden for every guest that the network can do without',
        ),
    ],
  ];
  return prices.flatMap(([affected, price]) =>
    affected.length === 0 ? [] : [price(listed(affected.map(({ guest }) => guest.name)))],
  );
}

/** Whether an API endpoint or every notification target is out of reach while the guest is stopped. */
function isNeededAtBoot({ inventory, facts }: DoctorContext, { at }: GuestContext): boolean {
  const lost = lossesWhile(
    inventory,
    facts,
    ({ cluster, guest }) => cluster === at?.cluster && guest?.vmid === at.vmid,
  );
  const alerts = lost.filter(({ kind }) => kind === 'notification').length;
  return (
    lost.some(({ kind }) => kind === 'endpoint') ||
    (alerts > 0 && alerts === mainTargets(inventory.notify.to).length)
  );
}
