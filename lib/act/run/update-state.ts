/** Writes the results of an observation into the state, as counts and caches, and tells people about transitions. */
import { assess } from '../../decide/decide.ts';
import type { Assessment } from '../../decide/case.ts';
import { followedOf, goneOf } from '../../decide/copies/left-inventory.ts';
import { endBrakes, maintenanceGate, type Ended } from '../../decide/brakes.ts';
import { batteriesAfter } from '../../decide/health/battery.ts';
import { namesOutside } from '../../decide/canaries.ts';
import { troubleElsewhere } from '../../decide/elsewhere.ts';
import { fold, reminderDue } from '../../decide/health/counts.ts';
import { failingHow } from '../../decide/health/grace.ts';
import { outagesAfter } from '../../decide/health/outages.ts';
import { noteRun } from '../../decide/health/pace.ts';
import { hearsSomebody } from '../../decide/health/sight.ts';
import { startedAt, startsAfter } from '../../decide/health/starts.ts';
import { lacksNeed } from '../../decide/needs.ts';
import { foldWatchdogs } from '../../decide/nodes/watchdog.ts';
import { copyName } from '../../decide/copies/names.ts';
import { noteStops } from '../../decide/nodes/shutdown.ts';
import { noteSights, noteSilentNode } from '../../decide/nodes/silent-since.ts';
import { isSilentNode } from '../../decide/nodes/silent-cluster.ts';
import { hasViewProblems } from '../../decide/view-problems.ts';
import type { Observation } from '../../model/observation.ts';
import type { Inventory } from '../../model/inventory.ts';
import { emptyContainerState, type State } from '../../model/state.ts';
import { thisProcess } from '../../state/lock/owner.ts';
import { formatSince } from '../../units.ts';
import type { ActContext } from '../operation/context.ts';
import { noteOutside } from './outside.ts';
import { nodesOf, noteMissed, quorumOf, remember } from './remember.ts';
import { tellContainer, tellKind, tellStillStopped } from './tell-container.ts';
import { outdatedCopy } from '../../model/outdated.ts';

/** People are told of trouble with a whole view after this time. */
const INCONCLUSIVE_TOLD_MS = 600_000;
const WEEK_MS = 7 * 86_400_000;

/** Adds an observation to the state. `count: false` (a check by hand) refreshes the caches and leaves the counts. */
export async function foldObservation(
  context: ActContext,
  observation: Observation,
  { count, everyMs }: { count: boolean; everyMs?: number | undefined },
): Promise<State> {
  const { inventory, state, runtime, teller } = context;
  if (count) await noteOutside(context, observation);
  const now = runtime.clock.now();
  const before = state.read();
  const reminders: string[] = [];
  let ended: Ended[] = [];
  const after = await state.update((s) => {
    if (count) ended = endBrakes(s, { inventory, observation, now });
    const assessments = assess(inventory, observation, s).filter(
      (a) => observation.probes[a.container.name] !== undefined,
    );
    for (const assessment of assessments) {
      const { container } = assessment;
      const record = remember(
        s.containers[container.name] ?? emptyContainerState(),
        assessment,
        observation,
        state,
      );
      if (!count) {
        s.containers[container.name] = record;
        continue;
      }
      const { current } = assessment.incarnations;
      const at = { state: s, observation, container: container.name, current, now };
      const around = {
        held: maintenanceGate(at) !== null,
        failing: failingHow(observation, current),
        runs: s.recentRuns,
      };
      record.starts = startsAfter(record, {
        answers: assessment.verdict.kind === 'healthy',
        started: startedAt(observation.clusters[current?.cluster ?? ''], current),
        now,
      });
      const folded = fold(record, assessment.verdict, container, now, around);
      const outages = outagesAfter(s.containers[container.name] ?? record, folded, {
        container,
        observation,
        current,
        held: around.held || s.paused !== null,
        elsewhere:
          troubleElsewhere(container, observation.probes[container.name] ?? [], { inventory, state: s }) !==
          null,
        lacksNeed: lacksNeed(assessment, assessments, { inventory, observation }),
        runs: s.recentRuns,
        now,
      });
      if (folded.outages !== undefined || outages.length > 0) folded.outages = outages;
      const due = reminderDue(folded, now);
      if (due) reminders.push(container.name);
      s.containers[container.name] = due ? { ...folded, stoppedToldAt: now } : folded;
    }
    follow(s, context.inventory, observation, assessments);
    const beyond = namesOutside(observation, s.namesOutside);
    if (s.namesOutside !== undefined || beyond.length > 0) s.namesOutside = beyond;
    const batteries = batteriesAfter(observation.canaries, s.batteries, observation.at);
    if (s.batteries !== undefined || Object.keys(batteries).length > 0) s.batteries = batteries;
    noteMissed(s, observation);
    noteClusters(s, inventory, observation, now);
    if (count) {
      s.lastRunAt = now;
      s.ahead ??= { at: now, found: [] };
      s.recentRuns = noteRun(s.recentRuns, now);
      s.everyMs = everyMs;
      forgetGone(s, inventory, now);
      noteRunner(s, (runtime.runner?.self ?? thisProcess()).host, now);
      const lost = assessments.length > 0 && assessments.every((a) => a.verdict.kind === 'inconclusive');
      s.inconclusive = lost ? (s.inconclusive ?? { since: now, told: false }) : null;
    }
  });
  for (const { container, text } of ended) teller.tell({ kind: 'brake', container, text });
  if (before.lastRunAt === null && after.lastRunAt !== null) tellAdopted(context, after);
  for (const [name, record] of Object.entries(after.containers)) {
    if (observation.probes[name] === undefined) continue;
    tellKind(context, name, before.containers[name], record);
    tellContainer(context, name, before.containers[name], record, count, now);
    if (reminders.includes(name)) tellStillStopped(context, name, record, now);
  }
  // A cluster without quorum has a message of its own.
  const isExplained = hearsSomebody(observation) && hasViewProblems(observation);
  if (
    after.inconclusive !== null &&
    !after.inconclusive.told &&
    !isExplained &&
    now - after.inconclusive.since >= INCONCLUSIVE_TOLD_MS
  ) {
    teller.tell({
      kind: 'note',
      level: 'warn',
      container: null,
      text: `ProxWarden has not seen your services for ${formatSince(after.inconclusive.since, now)}: see to the network of the machine that it runs on`,
    });
    return state.update((s) => {
      if (s.inconclusive !== null) s.inconclusive.told = true;
    });
  }
  return after;
}

/** Notes what each cluster says of its nodes: versions, stops, watchdogs, quorum. */
function noteClusters(s: State, inventory: Inventory, observation: Observation, now: number): void {
  for (const view of Object.values(observation.clusters)) {
    noteStops(s, view, observation.at);
    noteSights(s, view, inventory, observation.at);
    for (const node of view.nodes)
      if (node.version !== undefined) s.nodeVersions[`${view.cluster}/${node.name}`] = node.version;
    foldWatchdogs(s.watchdogs, view, watchdogNodes(inventory, view.cluster));
    const { standalone } = view;
    if (view.via !== null) {
      const quorum = quorumOf(view, s.clusters[view.cluster]?.quorum, now);
      s.clusters[view.cluster] = {
        at: now,
        standalone,
        nodes: nodesOf(view, s.clusters[view.cluster]?.nodes),
        ...(quorum === undefined ? {} : { quorum }),
        ...(view.hasQdevice === undefined ? {} : { hasQdevice: view.hasQdevice }),
      };
    } else if (isSilentNode(view)) noteSilentNode(s, view, inventory, observation.at);
  }
}

/** Tells people when the first run here finds copies: another runner made them, or the state was lost. */
function tellAdopted({ teller, state }: ActContext, { containers }: State): void {
  const adopted = Object.entries(containers).flatMap(([name, { current }]) =>
    current === null || current.epoch === 0 ? [] : [`${name}: ${copyName(current)}`],
  );
  if (adopted.length > 0)
    teller.tell({
      kind: 'note',
      level: 'warn',
      container: null,
      text: `the state folder ${state.dir} is new, and there are copies that failovers have made (${adopted.join(', ')}): they are adopted. If a state was lost, so are its pause, maintenance and errors; if it is elsewhere, name it with --state`,
    });
}

/**
 * Forgets containers that have been missing in the inventory for a week, unless a failover has moved them, or a person has to
 * look at them.
 */
function forgetGone(state: State, { containers }: Inventory, now: number): void {
  for (const [name, { countedAt, error }] of Object.entries(state.containers)) {
    const kept = Object.hasOwn(containers, name) || Object.hasOwn(state.followed, name) || error !== null;
    if (kept || now - (countedAt ?? 0) <= WEEK_MS) continue;
    delete state.containers[name];
    delete state.told[`decision ${name}`];
  }
}

/**
 * Notes that this runner is alive. Several may share the state, and if one of them falls silent, the last run alone would not
 * show it.
 */
function noteRunner(state: State, host: string, now: number): void {
  state.runners[host] = now;
  for (const [name, at] of Object.entries(state.runners)) if (now - at > WEEK_MS) delete state.runners[name];
}

function watchdogNodes({ clusters }: ActContext['inventory'], cluster: string): string[] {
  return Object.entries(clusters[cluster]?.nodes ?? {})
    .filter(([, { fence }]) => fence.some(({ driver }) => driver === 'ha-watchdog'))
    .map(([node]) => node);
}

/** Keeps the entries of containers that were failed over, for the time when the inventory no longer names them. */
function follow(
  state: State,
  inventory: Inventory,
  observation: Observation,
  assessments: readonly Assessment[],
): void {
  for (const { container, incarnations } of assessments) {
    // The inventory names the container, so an earlier `forget` of that name no longer holds.
    delete state.forgotten[container.name];
    if ((incarnations.current?.epoch ?? 0) > 0) state.followed[container.name] = container;
  }
  for (const { container } of followedOf(inventory, observation, state))
    state.followed[container.name] ??= container;
  for (const gone of goneOf(inventory, observation, state)) {
    if (outdatedCopy(observation, state.containers[gone]?.current ?? null) !== undefined) continue;
    delete state.followed[gone];
    delete state.containers[gone];
  }
}
