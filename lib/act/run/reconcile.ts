/**
 * Puts copies in order: superseded originals that have come back are stopped at once, their onboot goes off, and the guard is
 * removed; unfinished copies of ended operations are removed; people are told of copies that run without a config. A lower
 * epoch is never started, a higher one never stopped.
 */
import { mayBeBackupLock } from '../../model/backup-lock.ts';
import { ctOrVm } from '../../model/guest-kind.ts';
import { isHalfRestored } from '../../decide/copies/half-restored.ts';
import { incarnationsOf, isAttempt, type Incarnations } from '../../decide/copies/incarnations.ts';
import { copyName } from '../../decide/copies/names.ts';
import { assess } from '../../decide/decide.ts';
import { currentStatus, followedOf, isCertain, type Followed } from '../../decide/copies/left-inventory.ts';
import type { ClusterView, Observation } from '../../model/observation.ts';
import type { Gate, Incarnation } from '../../model/decision.ts';
import { orphansOf, withoutConfig } from '../../decide/copies/orphans.ts';
import { BlockedError, LockedError, messageOf } from '../../errors.ts';
import { groupBy } from '../../lists.ts';
import type { Container } from '../../model/inventory.ts';
import type { State } from '../../model/state.ts';
import { detailOfCopy } from '../../model/lookup.ts';
import type { ActContext } from '../operation/context.ts';
import { lockLeft } from '../original/backup-lock.ts';
import { onbootOwed } from '../original/onboot.ts';
import { countingCopies, keptDown } from '../original/half-copy.ts';
import { keptCopy } from '../original/kept-copy.ts';
import { configLeft, guardLeft, markedInVain, startsByItself, unfinished } from '../original/leftovers.ts';
import { migrations } from '../original/migrated.ts';
import { orphanFinding } from '../original/orphans.ts';
import { returned } from '../original/returned.ts';
import type { Finding } from '../original/finding.ts';
import { outdatedGate } from '../../decide/copies/outdated.ts';

/** Lists everything that has to be reconciled. It reads nothing new; `--dry-run` prints the list. */
export function findings(
  context: ActContext,
  observation: Observation,
  busy: ReadonlyMap<string, string>,
  assessWith = assess,
): Finding[] {
  const found: Finding[] = [];
  const state = context.state.read();
  for (const assessment of assessWith(context.inventory, observation, state)) {
    const { container, incarnations } = assessment;
    if (container.mode !== 'protect') {
      // In this mode ProxWarden never acts, but two copies at once are worth a line in each run.
      found.push(...told(container, incarnations, observation));
      continue;
    }
    const op = busy.get(container.name);
    // An operation looks after the original itself until its copy is live. Its remaining steps may take long.
    if (op !== undefined && incarnations.current?.operation !== op) continue;
    // The remains of a restore are not an older copy, even after a later copy has taken over.
    const remains = incarnations.superseded.filter((old) => {
      const detail = detailOfCopy(observation, old);
      const isWhole = detail !== undefined && !isHalfRestored(detail);
      return isAttempt(old, state.containers[container.name]) && !isWhole;
    });
    for (const old of incarnations.superseded.filter((one) => !remains.includes(one))) {
      const locked = lockLeft(context, container, old, observation);
      const back = locked?.act == null ? returned(container, incarnations, old, observation) : null;
      // The QEMU that a backup leaves of a virtual machine may hold all its memory.
      const finding = back ?? (locked?.act != null || old.type === 'qemu' ? locked : null);
      if (finding !== null) found.push(finding);
    }
    if (op !== undefined) continue;
    const { current, pending, kept } = incarnations;
    const standbys = Object.values(observation.clusters)
      .flatMap((view) => view.standbys ?? [])
      .filter((standby) => standby.container === container.name);
    for (const one of [...(current === null ? [] : [current]), ...pending, ...kept, ...standbys]) {
      const locked = lockLeft(context, container, one, observation);
      if (locked !== null) found.push(locked);
    }
    const counting = countingCopies(context, container, incarnations, observation);
    // Nobody can delete a copy that a backup has locked.
    const isFree = (one: Incarnation): boolean => !mayBeBackupLock(detailOfCopy(observation, one)?.lock);
    for (const one of [...pending, ...remains].filter(isFree)) {
      const down = counting.includes(one)
        ? keptDown(context, container, incarnations, one, observation)
        : null;
      found.push(down ?? unfinished(context, container, one, observation));
    }
    for (const one of kept.filter(isFree)) {
      const finding = keptCopy(context, assessment, one, observation);
      if (finding !== null) found.push(finding);
    }
    const guard = guardLeft(container, { ...incarnations, pending: counting }, observation);
    if (guard !== null) found.push(guard);
    const config = configLeft(context, container, incarnations, observation);
    if (config !== null) found.push(config);
    const marked = markedInVain(context, container, { ...incarnations, pending: counting }, observation);
    if (marked !== null) found.push(marked);
    const onboot = startsByItself(container, incarnations, observation);
    if (onboot !== null) found.push(onboot);
    const owed = onbootOwed(state.containers[container.name], container, incarnations, observation);
    if (owed !== null) found.push(owed);
    found.push(...migrations(container, observation));
    for (const problem of incarnations.problems)
      found.push({ container: container.name, text: problem, act: null });
  }
  found.push(...unnamed(context, observation, busy));
  for (const view of Object.values(observation.clusters)) found.push(...orphans(context, observation, view));
  // On an outdated view nothing is written except what prevents two copies.
  return found.filter(
    ({ container, neverTwo }) =>
      neverTwo === true || outdatedGate(observation, state.containers[container]?.current ?? null) === null,
  );
}

/** Advises a person about superseded copies. */
function told(container: Container, incarnations: Incarnations, observation: Observation): Finding[] {
  return incarnations.superseded.flatMap((old) => {
    const finding = returned(container, incarnations, old, observation);
    return finding === null ? [] : [leftAlone(finding, 'mode: observe never acts')];
  });
}

function leftAlone(finding: Finding, why: string): Finding {
  return { ...finding, text: `${why}, so nothing is done of this: ${finding.text}`, act: null };
}

/**
 * Superseded copies of containers that were failed over and that the inventory does not name, or ignores. Two copies of them
 * must never run either.
 */
function unnamed(
  context: ActContext,
  observation: Observation,
  busy: ReadonlyMap<string, string>,
): Finding[] {
  const { inventory, state } = context;
  const known = state.read();
  const claimed = new Set(Object.values(inventory.containers).map((c) => `${c.cluster}/${c.vmid}`));
  return followedOf(inventory, observation, known).flatMap((one) => {
    const { container, incarnations, why } = one;
    if (busy.has(container.name)) return [];
    const { current, superseded } = incarnations;
    const acts = superseded.flatMap((old): Finding[] => {
      const finding = returned(container, incarnations, old, observation);
      if (finding === null || finding.act === null) return finding === null ? [] : [finding];
      const hindrance = unnamedHindrance(one, old, { observation, state: known, claimed });
      return [hindrance === null ? finding : leftAlone(finding, hindrance)];
    });
    if (why === 'off') return acts;
    const olds = superseded.map((i) => copyName(i)).join(', ');
    return [
      ...acts,
      {
        container: container.name,
        text: `it is not in the inventory any more; ${current === null ? 'which of its copies is current is not known' : `${copyName(current)} is its current copy`}${olds === '' ? '' : `, ${olds} ${superseded.length === 1 ? 'is' : 'are'} still kept down`}: put it back, or \`proxwarden forget ${container.name}\``,
        act: null,
      },
    ];
  });
}

/** Why a person has to deal with a superseded copy of a container that has left the inventory; null: there is no reason. */
function unnamedHindrance(
  one: Followed,
  old: Incarnation,
  { observation, state, claimed }: { observation: Observation; state: State; claimed: ReadonlySet<string> },
): string | null {
  const { container, incarnations } = one;
  if (one.why === 'removed' && container.mode === 'observe') return 'mode: observe never acts';
  if (!isCertain(one, old, observation, state))
    return `ProxWarden can't tell whether it is that of ${container.name}`;
  const status = currentStatus(one, observation);
  const current = incarnations.current === null ? 'the current copy' : copyName(incarnations.current);
  const running = observation.clusters[old.cluster]?.details.some(
    (d) => d.node === old.node && d.vmid === old.vmid && d.status === 'running',
  );
  // If an older copy is the only one that runs, somebody may have put it back to work.
  if (running === true && status === 'stopped') return `${current} is stopped, so it runs alone`;
  return claimed.has(`${old.cluster}/${old.vmid}`) && status !== 'running'
    ? `the inventory gives ${ctOrVm(old)} to another name, and ${current} is not seen to run`
    : null;
}

/** Finds our vmids in a node's netstat without a config on that node: such copies run, and no list shows them (facts, 10). */
function orphans(context: ActContext, observation: Observation, view: ClusterView): Finding[] {
  const among = withoutConfig(view);
  if (among.length === 0) return [];
  const named = new Set<number>();
  const all = Object.values(context.inventory.containers);
  // The container whose home cluster this is has the better right to a vmid.
  const homeFirst = [
    ...all.filter((c) => c.cluster === view.cluster),
    ...all.filter((c) => c.cluster !== view.cluster),
  ];
  return homeFirst.flatMap((container) => {
    const found = orphansOf(container, view, among).filter(({ vmid }) => !named.has(vmid));
    if (found.length === 0) return [];
    const known = context.state.read().containers[container.name];
    const incarnations = incarnationsOf(container, observation, known);
    return found.map((orphan) => {
      named.add(orphan.vmid);
      return orphanFinding(context, container, orphan, { observation, view, incarnations });
    });
  });
}

const PARALLEL_STOPS = 16;

/** Acts on a finding, unless another runner is at it already. */
async function actUnlessHeld(
  context: ActContext,
  act: (context: ActContext) => Promise<boolean>,
): Promise<boolean> {
  try {
    return await act(context);
  } catch (error) {
    if (!(error instanceof LockedError || error instanceof BlockedError)) throw error;
    context.teller.tell({ kind: 'note', level: 'info', container: null, text: messageOf(error) });
    return true;
  }
}

/**
 * Acts on the findings where possible, and tells people about the rest. Returns those that need a person. `brakeOf`: the brake
 * on a container. People are told of findings that it holds up; those that a pause holds up are left to a person.
 */
export async function reconcile(
  context: ActContext,
  found: readonly Finding[],
  brakeOf: (container: string) => Gate | null = () => null,
): Promise<Finding[]> {
  const left = new Set<Finding>();
  const handle = async (finding: Finding): Promise<void> => {
    const brake = finding.act === null || finding.neverTwo === true ? null : brakeOf(finding.container);
    if (brake !== null) {
      const text = `${finding.text}: not done, ${brake.evidence}`;
      context.teller.tell({ kind: 'note', level: 'info', container: finding.container, text });
      if (brake.gate === 'pause') left.add(finding);
      return;
    }
    context.teller.tell({
      kind: 'note',
      level: finding.act === null || finding.loud === true ? 'warn' : 'info',
      container: finding.container,
      text: finding.text,
    });
    if (finding.act === null || !(await actUnlessHeld(context, finding.act))) left.add(finding);
  };
  // Second copies that run are stopped first, and in parallel. A guest has only one operation at a time.
  const urgent = found.filter(({ neverTwo, loud }) => neverTwo === true && loud === true);
  const guests = groupBy(urgent, ({ container }) => container).values();
  const stopNext = async (): Promise<void> => {
    for (const own of guests) for (const finding of own) await handle(finding);
  };
  for (const lane of await Promise.allSettled(Array.from({ length: PARALLEL_STOPS }, stopNext)))
    if (lane.status === 'rejected') throw lane.reason;
  for (const finding of found) if (!urgent.includes(finding)) await handle(finding);
  return found.filter((finding) => left.has(finding));
}
