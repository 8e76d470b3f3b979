/** Reminds the operator once of the kept archives (model/copies/kept-archive.ts), which nothing deletes automatically. */

import { accountOf, freeBytes } from '../../decide/space/account.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { archiveOf, storageOf } from '../../model/cluster/volid.ts';
import { recordedArchives } from '../../model/copies/kept-archive.ts';
import { INTERNAL } from '../../model/internal.ts';
import { TOLD } from '../../model/state/told.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { advice } from '../../util/advice.ts';
import { formatSize, HOUR_MS, WEEK_MS } from '../../util/units.ts';
import type { ActContext } from '../operation/context.ts';
import { findKeptArchives } from './kept-archives.ts';

/** With less than this share of a storage free, the reminder does not wait. */
const SHORT_SHARE = 0.15;

/** The archives of one failback share a message. Throws PveError. */
export async function remindOfKeptArchives(
  context: ActContext,
  { clusters }: Observation,
  isBusy: (name: string) => boolean,
): Promise<void> {
  const { inventory, state, runtime, reporter } = context;
  const known = state.read();
  const keyOf = (volid: string): string => TOLD.archiveReminder + archiveOf(volid);
  const waiting = Object.values(inventory.guests).flatMap((guest) => {
    const volids = recordedArchives(known, guest.name).filter(
      (volid) => known.told[keyOf(volid)] === undefined,
    );
    const storages = (clusters[guest.cluster]?.storages ?? []).filter(
      ({ storage, active }) => active && volids.some((volid) => storageOf(volid) === storage),
    );
    return storages.length > 0 ? { guest, volids, storages } : [];
  });
  const now = runtime.clock.now();
  const isDue = waiting.some(
    ({ volids, storages }) =>
      volids.every((volid) => now - (known.replacedOriginals[archiveOf(volid)] ?? 0) >= WEEK_MS) ||
      storages.some((storage) => freeBytes(storage) < (accountOf(storage)?.total ?? 0) * SHORT_SHARE),
  );
  // The operator needs the result of the failback first.
  const isSettled = Object.entries(known.containers).every(
    ([name, { lastFailoverAt }]) => now - (lastFailoverAt ?? 0) >= HOUR_MS && !isBusy(name),
  );
  if (!isDue || !isSettled) return;
  for (const { guest, volids, storages } of waiting) {
    const { name } = guest;
    const nodesOf = (id: string): string[] =>
      storages.flatMap(({ storage, node }) => (storage === id ? node : []));
    const archives = await findKeptArchives(context, guest, nodesOf);
    let isFirst = false;
    await state.update(({ told }) => {
      isFirst = volids.some((volid) => told[keyOf(volid)] === undefined);
      for (const volid of volids) told[keyOf(volid)] = 'told';
    });
    if (!isFirst || archives.length === 0) continue;
    const next = advice`if you miss no data, run ${proxwarden('cleanup', name, { now: true })}`;
    const sizes = archives.map(({ volid, size }) => `${formatSize(size)} on ${storageOf(volid)}`);
    reporter.report({
      kind: 'note',
      level: 'info',
      container: name,
      title: `${name}: the archive from before its failback is still kept`,
      text: `its archive takes ${sizes.join(' and ')}`,
      next,
      [INTERNAL]: { about: { kind: 'old-archives' } },
    });
  }
}
