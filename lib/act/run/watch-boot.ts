/**
 * Watches the boot of a pair's node after `fence on`. Its failed-over originals still have onboot=1, and only the
 * node's start delay leaves time to turn that off. If that fails, the power is cut again before `startall` begins. No
 * run uses this (the invariant "limited damage").
 */

import { clustersOf } from '../../decide/copies/clusters-and-vmids.ts';
import { copiesOf } from '../../decide/copies/find-copies.ts';
import { storedGuests } from '../../decide/copies/removed-guests.ts';
import { stopCopyByPower } from '../../decide/remedies/running-node.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import { ONBOOT_DELAY_SECONDS } from '../../model/cluster/onboot-delay.ts';
import { strandedAt } from '../../model/cluster/stranded.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest, Target } from '../../model/inventory/inventory.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { chained, forNode, guestStep } from '../../model/steps/steps.ts';
import { pingNode } from '../../observe/nodes/node-ping.ts';
import type { PveApi } from '../../pve/api.ts';
import { advice, textOf, type Advice } from '../../util/advice.ts';
import { BlockedError, FailedError, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { listed } from '../../util/text.ts';
import { formatDuration, MINUTE_MS } from '../../util/units.ts';
import { hostIn } from '../../util/url.ts';
import { powerOffManually } from '../fence/manual-power.ts';
import { fenceRows } from '../fence/overview.ts';
import type { ActContext } from '../operation/context.ts';
import { observeGuestsFresh } from '../operation/observe-fresh.ts';
import type { ReconcileFinding } from '../original/finding.ts';
import { olderCopyFinding } from '../original/returned.ts';
import { reconcile } from './reconcile.ts';

const POLL_MS = 2_000;
/** The delay after a failed attempt. Each attempt leaves a journal. */
const RETRY_MS = 10_000;
/** The start delay begins once the node's network is up. The last 25 s are reserved for a final poll and the plug. */
const CUT_AFTER_MS = ONBOOT_DELAY_SECONDS * 1000 - 25_000;
/** Covers a long self-test and a file system check. */
const WATCH_MS = 15 * MINUTE_MS;
/** A node reports its boot time to within two seconds. */
const BOOT_TIME_ERROR_MS = 2_000;

export interface BootWatch {
  readonly place: Target;
  readonly api: PveApi;
  /** The guests that may have an older copy on the node. */
  readonly guests: readonly ProtectedGuest[];
  readonly mayCut: boolean;
  /** The last daily check saw the node's start delay. Otherwise an unresponsive node may have started its guests. */
  readonly hasDelay: boolean;
}

/** An older copy that runs, may start, or could not be read. */
interface ExposedCopy {
  readonly copy: Copy;
  /** It has a lock that ProxWarden can't remove. */
  readonly isStuck: boolean;
  readonly finding: ReconcileFinding | null;
}

/**
 * Call it before the node gets power. Null: the node is in no pair, or no guest has left it.
 * Throws BlockedError if the node would start its guests too soon, or nothing shows whether they have left.
 */
export async function planBootWatch(
  context: ActContext,
  place: Target,
  keepPower: boolean,
): Promise<BootWatch | null> {
  const { inventory, apis, state } = context;
  const { cluster } = place;
  const api = apis.get(cluster);
  if (api === undefined || inventory.clusters[cluster]?.pair === undefined) return null;
  const known = state.read();
  const records = known.containers;
  // Whatever its mode is now, and even without an entry, a guest that has left must not start a second time.
  const entries = [...Object.values(inventory.guests), ...storedGuests(inventory, known)];
  const candidates = [...new Map(entries.map((guest) => [guest.name, guest])).values()].filter((guest) =>
    clustersOf(guest, records[guest.name]).includes(cluster),
  );
  // If the state is lost, only the other node knows what has moved there.
  const unknown = candidates.filter(({ name }) => records[name]?.current == null);
  const seen =
    unknown.length === 0
      ? null
      : await observeGuestsFresh(context, unknown, { services: false, backups: false });
  const unseen = unknown
    .flatMap((guest) => clustersOf(guest, records[guest.name]))
    .find((other) => other !== cluster && seen?.clusters[other]?.quorate !== true);
  const guests = candidates.filter((guest) => {
    const record = records[guest.name];
    const current = record?.current ?? (seen && copiesOf(guest, seen, record).current);
    return current !== null && current.epoch > 0 && current.cluster !== cluster;
  });
  if (guests.length === 0 && unseen === undefined) return null;
  // A node that already has power may have been running its guests for days.
  const readings = (await fenceRows(context, [place])).flatMap((row) => (row.switches ? [row.power] : []));
  const wasOff = readings.includes('off') && !readings.includes('on');
  const hasPower = readings.includes('on') && !readings.includes('off');
  const mayCut = wasOff && !keepPower;
  if (unseen !== undefined && !hasPower) {
    const doubt = `the state has no record of ${listed(
      unknown.map(({ name }) => name),
      Infinity,
    )}, and ${unseen} does not respond, so a failover to it cannot be ruled out`;
    const atConsole = `at the console of ${place.node}, stop each of these guests that may have moved, and set onboot=0 on it`;
    if (!keepPower)
      throw new BlockedError(`refusing to power on ${place.node}: ${doubt}`, {
        hint: advice`repeat this command when ${unseen} responds; otherwise, for ${place.node}, ${offlineRepairHint(place, atConsole)}`,
      });
    note(
      context,
      `${doubt}; originals may start beside their copies, so before ${place.node} is on the network, ${atConsole}`,
    );
  }
  if (guests.length === 0) return null;
  const delay = state.read().pairChecks?.[nodeKey({ cluster, node: place.node })]?.onbootDelay;
  if (mayCut && delay !== undefined && delay < ONBOOT_DELAY_SECONDS)
    throw new BlockedError(
      `refusing to power on ${place.node}: its start delay is only ${delay} s, so it would start the old copies of ${listed(guests.map(({ name }) => name))}`,
      { hint: offlineRepairHint(place, consoleSteps(place, null)) },
    );
  return { place, api, guests, mayCut, hasDelay: delay !== undefined };
}

/**
 * Returns once no older copy on the node runs or can start. Throws BlockedError after it has cut the power, and
 * FailedError if the copies are still exposed when the time is up.
 */
export async function watchBoot(context: ActContext, watch: BootWatch): Promise<string> {
  const { runtime, signal } = context;
  const { clock } = runtime;
  const { place, api, mayCut } = watch;
  const names = listed(watch.guests.map(({ name }) => name));
  const cutText = `; if that fails before ${place.node} starts its guests, the node is powered off again (--keep-power prevents that)`;
  note(
    context,
    `waiting for ${place.node} to boot, to set onboot=0 on the old copies of ${names}${mayCut ? cutText : ''}`,
  );
  const begun = clock.now();
  let offNetworkAt = begun;
  let hasStartedGuests = false;
  let exposed: readonly ExposedCopy[] | null = null;
  for (;;) {
    const polledAt = clock.now();
    const [endpoint = ''] = api.endpoints;
    const { ok } = await api.endpointView(endpoint, { signal });
    let isPending = false;
    if (ok) {
      const wasStuck = hasStuckCopy(exposed);
      exposed = await stopOlderCopies(context, watch);
      const startall = await readStartall(context, watch);
      isPending = startall === 'pending';
      hasStartedGuests ||= startall === 'running' || startall === 'ended';
      // A running `startall` has already listed its guests, and starts them even if their onboot has since been
      // cleared.
      if (exposed?.length === 0 && (startall === 'pending' || startall === 'ended'))
        return `${place.node} is online, and the old copies of ${names} are stopped with onboot=0`;
      const isStuck = hasStuckCopy(exposed);
      if (isStuck && mayCut && isPending) throw await cutPower(context, watch, exposed);
      if (isStuck && !wasStuck)
        note(context, `${problemText(place, exposed)}; ${textOf(consoleSteps(place, exposed))}`);
    } else if ((await pingNode(runtime, hostIn(endpoint), signal)) !== true) offNetworkAt = polledAt;
    const isLastChance = !hasStartedGuests && isDelayEnding(watch, clock.now() - offNetworkAt, isPending);
    if (mayCut && isLastChance && exposed?.length !== 0) throw await cutPower(context, watch, exposed);
    if (clock.now() - begun >= WATCH_MS)
      throw new FailedError(
        `${place.node} has been powered on for ${formatDuration(WATCH_MS)}, and may start the old copies of ${names}: ${problemText(place, exposed)}`,
        {
          hint: advice`${consoleSteps(place, exposed)}; or ${stopCopyByPower(context.inventory, place)}`,
        },
      );
    await clock.sleep(
      exposed?.some(({ finding }) => finding?.act != null) === true ? RETRY_MS : POLL_MS,
      signal,
    );
  }
}

/** Whether the node is about to start its guests. `isPending`: its `startall` is known not to have begun. */
function isDelayEnding({ hasDelay }: BootWatch, onNetworkMs: number, isPending: boolean): boolean {
  if (onNetworkMs < CUT_AFTER_MS) return false;
  return isPending || (hasDelay && onNetworkMs < ONBOOT_DELAY_SECONDS * 1000);
}

function hasStuckCopy(exposed: readonly ExposedCopy[] | null): boolean {
  return exposed?.some(({ isStuck }) => isStuck) === true;
}

/** Reconciles the older copies on the node, as a run would. Returns those still exposed, or null if unreadable. */
async function stopOlderCopies(context: ActContext, watch: BootWatch): Promise<ExposedCopy[] | null> {
  const before = await readExposedCopies(context, watch);
  const findings = (before ?? []).flatMap(({ finding }) => (finding?.act == null ? [] : [finding]));
  if (findings.length === 0) return before;
  await reconcile(context, findings);
  return readExposedCopies(context, watch);
}

async function readExposedCopies(
  context: ActContext,
  { place, guests }: BootWatch,
): Promise<ExposedCopy[] | null> {
  const observation = await observeGuestsFresh(context, guests, { services: false, backups: false });
  const view = observation.clusters[place.cluster];
  if (!apiResponds(view, place.node)) return null;
  const records = context.state.read().containers;
  return guests.flatMap((guest) => {
    const copies = copiesOf(guest, observation, records[guest.name]);
    return copies.superseded.flatMap((copy): ExposedCopy[] => {
      const detail = detailOfCopy(observation, copy);
      if (copy.cluster !== place.cluster || (detail?.onboot === false && detail.status === 'stopped'))
        return [];
      if (strandedAt(view, copy) !== undefined) return [];
      const finding = olderCopyFinding(context, guest, copies, copy, observation);
      const isLeftLocked = view?.backupLocks?.some(({ vmid, cut }) => vmid === copy.vmid && cut) === true;
      return [{ copy, finding, isStuck: isLeftLocked && finding?.act == null }];
    });
  });
}

/** The state of this boot's `startall`. */
async function readStartall(
  { signal }: ActContext,
  { api, place: { node } }: BootWatch,
): Promise<'pending' | 'running' | 'ended' | 'unknown'> {
  try {
    const bootedAt = await api.inspect.bootedAt(node, { signal });
    const tasks = (await api.nodePowerTasks(node, { signal })).filter(
      ({ type, startedAt }) => type === 'startall' && startedAt >= bootedAt - BOOT_TIME_ERROR_MS,
    );
    if (tasks.length === 0) return 'pending';
    return tasks.some(({ endedAt }) => endedAt === null) ? 'running' : 'ended';
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    return 'unknown';
  }
}

/** Returns the error that ends the command. Throws FailedError if the node can't be powered off. */
async function cutPower(
  context: ActContext,
  { place }: BootWatch,
  exposed: readonly ExposedCopy[] | null,
): Promise<BlockedError> {
  const { node } = place;
  const problem = problemText(place, exposed);
  note(context, `powering off ${node} before it starts its guests: ${problem}`);
  await powerOffManually(context, { place, yes: node, driver: undefined, dryRun: false });
  return new BlockedError(
    `${node} was powered off again because it would have started old copies: ${problem}`,
    {
      hint: offlineRepairHint(place, consoleSteps(place, exposed)),
    },
  );
}

function offlineRepairHint({ node }: Target, atConsole: Advice): Advice {
  return advice`unplug its network cable and run ${proxwarden('fence on', node, { yes: node, 'keep-power': true })}; ${atConsole}; then reconnect the cable`;
}

function problemText({ node }: Target, exposed: readonly ExposedCopy[] | null): string {
  if (exposed === null) return `the API of ${node} does not respond`;
  if (exposed.length === 0)
    return `the tasks of ${node} do not show that it has finished starting its guests`;
  return exposed
    .map(({ copy, isStuck }) =>
      isStuck
        ? `${guestLabel(copy)} is locked by an interrupted backup, and an API token cannot unlock it`
        : `${guestLabel(copy)} could not be set to onboot=0 and stopped`,
    )
    .join('; ');
}

function consoleSteps({ node }: Target, exposed: readonly ExposedCopy[] | null): Advice {
  if (exposed === null || exposed.length === 0)
    return `at the console of ${node}, stop the failed-over guests and set onboot=0 on them`;
  const commands = exposed.flatMap(({ copy }) => [
    guestStep(copy, 'unlock'),
    guestStep(copy, 'set', '--onboot 0'),
    guestStep(copy, 'stop'),
  ]);
  return advice`at the console of ${node}, run ${forNode(node, chained(commands, '; '))}`;
}

function note({ reporter }: ActContext, text: string): void {
  reporter.report({ kind: 'note', level: 'warn', container: null, text });
}
