/** Finds problems with a container's copies: lines that contradict each other, and copies that nobody could read. Pure. */
import { deletionAdvice, isHalfRestored } from './half-restored.ts';
import { ctOrVm, type GuestKind } from '../../model/guest-kind.ts';
import type { Container } from '../../model/inventory.ts';
import { detailOf, detailsAt, detailsLike, guestsAt, guestsLike, lineagesAt } from '../../model/lookup.ts';
import { isAtHome } from '../../model/lineage.ts';
import type { ClusterView, Observation } from '../../model/observation.ts';
import type { Incarnation } from '../../model/decision.ts';
import { isCopyVmid, isOwnVmid, mayHaveVmid, onCopyVmids, samePlace } from './clusters-and-vmids.ts';
import { leastEpochOf, mayComeNext } from './next-copy.ts';
import { parseIncarnationKey } from './names.ts';
import { apiAnswers } from '../../model/alive.ts';

/** The inventory and the lineage lines must speak of the same vmid, and nobody else's line may have taken it over. */
export function driftProblems(
  container: Container,
  observation: Observation,
  found: readonly Incarnation[],
): string[] {
  const { name, cluster: home } = container;
  const problems: string[] = [];
  const copies = found.filter((i) => i.epoch > 0);
  const taken = found.some((i) => i.cluster === home && i.vmid === container.vmid);
  const originals = new Set<number>();
  for (const { cluster, lineages } of Object.values(observation.clusters))
    for (const { node, vmid, line, type } of lineages) {
      if (!isAtHome(line, { cluster, node, vmid })) continue;
      const before = parseIncarnationKey(line.supersedes);
      if (line.container === name) {
        if (before?.epoch === 0) originals.add(before.vmid);
      } else if (before?.vmid === container.vmid && (before.cluster ?? cluster) === home && !taken)
        problems.push(
          `${ctOrVm({ ...container, type })} has been taken over by ${line.container} (${ctOrVm({ vmid, type })} on ${node}); was ${line.container} renamed in the inventory?`,
        );
      else if (cluster === home && isOwnVmid(container, cluster, vmid))
        problems.push(
          `${ctOrVm({ vmid, type })} on ${node}, which the inventory gives to ${name}, is a copy of ${line.container}; was ${line.container} renamed in the inventory?`,
        );
    }
  const said = originals.size > 0 ? [...originals] : copies.map((i) => i.vmid);
  const ours =
    originals.size > 0
      ? originals.has(container.vmid)
      : copies.every((i) => i.vmid === container.vmid || mayHaveVmid(container, i.cluster, i.vmid));
  const type = copies[0]?.type;
  if (copies.length > 0 && !ours)
    problems.push(
      `the inventory says that ${name} is ${ctOrVm({ ...container, type })}, the notes of its copies say ${said.map((vmid) => ctOrVm({ vmid, type })).join(', ')}`,
    );
  return problems;
}

/**
 * Finds guests on vmids that only copies of this container take, and whose description could not be read: each may be
 * a later copy. Their tag proves nothing: a list drops it when their node has been dead for five minutes, and a
 * person can remove it.
 */
export function unreadProblems(
  container: Container,
  view: ClusterView,
  {
    observation,
    found,
    known,
    type,
  }: {
    observation: Observation;
    found: readonly Incarnation[];
    known: Incarnation | null;
    type: GuestKind;
  },
): string[] {
  const { cluster } = view;
  const highest = Math.max(0, ...found.map((i) => i.epoch));
  const listed = [
    ...onCopyVmids(container, cluster, view, { at: guestsAt, like: guestsLike }).filter(
      (g) => g.type === type,
    ),
    ...view.unread.filter((g) => isCopyVmid(container, cluster, g.vmid)),
  ];
  const unread = new Map(
    listed
      .filter((g) => !found.some((i) => samePlace(i, { ...g, cluster })) && detailOf(view, g) === undefined)
      .map((g) => [`${g.node}/${g.vmid}`, g]),
  );
  if (unread.size === 0) return [];
  const superseded = supersededBy(container.name, observation);
  return [...unread.values()].flatMap(({ node, vmid }) => {
    const before = superseded.some((one) => samePlace(one, { cluster, node, vmid }));
    const what = `${ctOrVm({ vmid, type })} on ${node}`;
    // In another cluster the vmid doesn't tell the copy's epoch.
    if (cluster !== container.cluster)
      return before
        ? []
        : [
            `${what} in cluster ${cluster} may be a later copy of ${container.name}, and its config can't be read`,
          ];
    // After one round through the list, later epochs take the same vmids again.
    const older =
      (leastEpochOf(container, cluster, vmid) ?? 0) <= highest &&
      (before || !mayComeNext(container, view, { vmid, highest, known: known !== null }));
    return older ? [] : [`${what} may be a later copy of ${container.name}, and its config can't be read`];
  });
}

/** The copies that the container's lines say they have taken over from. */
function supersededBy(
  name: string,
  observation: Observation,
): { cluster: string; node: string; vmid: number }[] {
  return Object.values(observation.clusters).flatMap(({ cluster: here, lineages }) =>
    lineages.flatMap(({ line }) => {
      const before = line.container === name ? parseIncarnationKey(line.supersedes) : null;
      return before === null ? [] : [{ ...before, cluster: before.cluster ?? here }];
    }),
  );
}

/**
 * Finds guests on vmids that only copies of this container take, without a line that says so. Each may be a copy
 * whose notes somebody has changed, one from before the cluster was renamed in the inventory, or one that another
 * runner is making right now. A guest with another MAC belongs to somebody else.
 */
export function unlinedProblems(
  container: Container,
  view: ClusterView,
  found: readonly Incarnation[],
  {
    macs: known,
    makers,
    type: ours,
  }: { readonly macs: ReadonlySet<string>; readonly makers: boolean; readonly type: GuestKind },
): string[] {
  const { cluster } = view;
  const home = cluster === container.cluster;
  const there = onCopyVmids(container, cluster, view, { at: detailsAt, like: detailsLike });
  return there.flatMap((detail) => {
    const { node, vmid, macs, type } = detail;
    if ((type ?? 'lxc') !== ours || found.some((i) => samePlace(i, { cluster, node, vmid }))) return [];
    // Lines of other containers, and of migrated copies, have been reported as drift; in other clusters they don't
    // matter.
    const line = lineagesAt(view, vmid).find((l) => l.node === node)?.line;
    if (
      line !== undefined &&
      (line.container !== container.name || line.vmid === vmid) &&
      line.cluster === view.cluster
    )
      return [];
    if (isHalfRestored(detail))
      return makers
        ? []
        : [
            `${ctOrVm({ vmid, type })} is being made on ${node} right now, perhaps by another runner; ${deletionAdvice(detail, vmid === container.vmid)}`,
          ];
    // In another cluster anybody may have the original's vmid, so only the MACs show that a guest there is a copy.
    if (known.size === 0 ? vmid === container.vmid : !macs.some((mac) => known.has(mac))) return [];
    return [
      home
        ? `${ctOrVm({ vmid, type })} on ${node} has a vmid that is kept for copies of ${container.name}, but its notes do not say what it is`
        : `${ctOrVm({ vmid, type })} on ${node} in cluster ${cluster} may be a copy of ${container.name}, and its notes do not say what it is`,
    ];
  });
}

/**
 * Problems of `same-vmid`, where the original and its copies have one vmid, and only a line tells them apart. So a
 * config that can't be read says nothing, unless the state knows which copy was there; and one that can be read must
 * have its line.
 */
export function sameVmidProblems(
  container: Container,
  view: ClusterView | undefined,
  known: Incarnation | null,
  { type, taken }: { readonly type: GuestKind; readonly taken: boolean },
): string[] {
  const { name, cluster, vmid, failover } = container;
  const guest = view && guestsAt(view, vmid).find((g) => g.type === type);
  if (view === undefined || guest === undefined || taken) return [];
  const read = detailOf(view, guest) !== undefined;
  const wasThere = known !== null && samePlace(known, { cluster, node: guest.node, vmid });
  if (read)
    return wasThere && known.epoch > 0
      ? [
          `${ctOrVm(guest)} on ${guest.node} is known as a copy of ${name}, and its notes do not say what it is`,
        ]
      : [];
  const silent = !apiAnswers(view, guest.node);
  return failover.identity === 'same-vmid' && !wasThere && silent
    ? [
        `whether ${ctOrVm(guest)} on ${guest.node} is the original of ${name} or a later copy with its vmid can't be read, and this state has never seen it there`,
      ]
    : [];
}
