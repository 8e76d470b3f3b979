/** What a replaced node leaves in /etc/pve: the configs of old copies and standbys, and their autostart blocks. */

import { busyGuests } from '../../../../../act/operation/running.ts';
import { removeGuard } from '../../../../../act/original/ha-guard.ts';
import { giveUpCopy } from '../../../../../act/original/set-aside.ts';
import { guardGroup, hasGuardComment } from '../../../../../decide/copies/ha-guard.ts';
import {
  ASIDE_DIRECTORY,
  setAsideStep,
  type ConfigPlace,
} from '../../../../../decide/leftovers/lost-disks.ts';
import { guestLabel } from '../../../../../model/cluster/guest-kind.ts';
import { guestsAt } from '../../../../../model/cluster/guest-lookup.ts';
import { strandedAt } from '../../../../../model/cluster/stranded.ts';
import { storageOf } from '../../../../../model/cluster/volid.ts';
import type { ProtectedGuest } from '../../../../../model/inventory/inventory.ts';
import { readMissingDisks } from '../../../../../observe/cluster/missing-disks.ts';
import { readOfflineConfig } from '../../../../../observe/cluster/offline-configs.ts';
import { textOf } from '../../../../../util/advice.ts';
import { BlockedError } from '../../../../../util/errors.ts';
import { listed } from '../../../../../util/text.ts';
import type { Change } from '../plan.ts';
import type { Survey } from './survey.ts';

interface DiskOwners {
  /** The members whose disks are compared with their configs. */
  readonly mayLackDisks: readonly string[];
  readonly newNodes: ReadonlySet<string>;
}

export async function oldConfigChanges(survey: Survey, owners: DiskOwners): Promise<Change[]> {
  const { context, cluster } = survey;
  const changes: Change[] = [];
  const freed: number[] = [];
  for (const { guest, place } of unusedCopies(survey)) {
    const why = await whyLost(survey, place, owners);
    if (why === null) continue;
    const what = `${guestLabel(place)}, an old copy of ${guest.name}, because ${why}`;
    if (cluster.shell === null) {
      context.log(
        `Only root can give up ${what}. Run ${textOf(setAsideStep(place))} on a node, and \`proxwarden init\` again.`,
      );
      continue;
    }
    freed.push(place.vmid);
    changes.push({
      text: `give up ${what} (its config moves to ${ASIDE_DIRECTORY}, and no volume is deleted)`,
      apply: () => giveUpCopy(survey.session, guest, place),
    });
  }
  return [...changes, ...blockChanges(survey, freed)];
}

/** Never a current copy, nor any copy of a guest whose copies are in doubt or in an operation. */
function unusedCopies({ session, view, guests }: Survey): { guest: ProtectedGuest; place: ConfigPlace }[] {
  const { busy } = busyGuests(session);
  return guests.flatMap(({ guest, copies }) => {
    const { name, mode } = guest;
    if (mode !== 'protect' || busy.has(name) || copies.problems.length > copies.unread.length) return [];
    const standbys = (view.standbys ?? []).filter(({ container }) => container === name);
    return [...copies.superseded, ...copies.kept, ...standbys]
      .filter(
        ({ cluster, node, vmid }) =>
          cluster === view.cluster &&
          strandedAt(view, { node, vmid }) === undefined &&
          guestsAt(view, vmid).some((each) => each.node === node && each.status !== 'running'),
      )
      .map((place) => ({ guest, place }));
  });
}

async function whyLost(
  { session, api, cluster, view, unread }: Survey,
  place: ConfigPlace,
  { mayLackDisks, newNodes }: DiskOwners,
): Promise<string | null> {
  const { node, vmid } = place;
  if (!view.nodes.some(({ name }) => name === node)) return `${node} has left the cluster`;
  if (!mayLackDisks.includes(node)) return null;
  // For a minute after the join, the other nodes reject the new certificate and forward no API request.
  const file = await readOfflineConfig(view, place, { ...session, api, cluster });
  const missing = file && (await readMissingDisks(session, view, { node, vmid, config: file.config }));
  if (missing !== null)
    return missing.length === 0 ? null : `${node} does not list ${listed(missing, Infinity)}`;
  // A storage that the new node does not have cannot be listed either.
  const storages = new Set(
    file?.config.mounts.flatMap(({ kind, source }) => (kind === 'volume' ? storageOf(source) : [])),
  );
  const onNode = view.storages.filter((each) => each.node === node && (each.active || each.shared));
  const isKnown = [...storages].every((id) => view.storages.some(({ storage }) => storage === id));
  const isAbsent =
    onNode.some(({ active }) => active) && !onNode.some(({ storage }) => storages.has(storage));
  if (newNodes.has(node) && storages.size > 0 && isKnown && isAbsent)
    return `${node} lacks ${listed([...storages])}`;
  unread.push(`the disks of ${guestLabel(place)} on ${node} could not be listed`);
  return null;
}

/** While a config exists, its block may be all that keeps the guest from starting. */
function blockChanges({ session, api, view }: Survey, freed: readonly number[]): Change[] {
  return view.ha.filter(hasGuardComment).flatMap(({ sid, group }) => {
    const vmid = Number(sid.replace(/^\D+/, ''));
    if (guestsAt(view, vmid).length > 0 && !freed.includes(vmid)) return [];
    const apply = async (): Promise<void> => {
      api.expectGuests([vmid]);
      const { guests } = await api.resources({ signal: session.signal });
      if (guests.some((guest) => guest.vmid === vmid))
        throw new BlockedError(`the autostart block ${sid} is kept, because its guest has a config`, {
          hint: 'run `proxwarden init` again',
        });
      // Only a group needs the node's name. A rule goes with its entry.
      await removeGuard(session, api, { node: group?.replace(guardGroup(''), '') ?? '', vmid });
    };
    return [{ text: `remove the autostart block ${sid}`, apply }];
  });
}
