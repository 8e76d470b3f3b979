/** Tells people at the end of a run what needs them, and reports what an interrupted run could not send any more. */
import type { RunResult } from '../../act/check-and-failover.ts';
import { LockedError, messageOf, StateError } from '../../util/errors.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';
import { redact } from '../../util/redact.ts';
import type { State } from '../../model/state/state.ts';
import type { Operation } from '../../model/operation.ts';
import type { StateStore } from '../../state/store.ts';
import type { Runtime } from '../../model/runtime.ts';
import { thisProcess } from '../../state/lock/owner.ts';
import { mergeAcrossHosts, inventoryAlerts } from './broken-inventory.ts';
import { isShownInStatus, alertsOf } from './alerts.ts';
import { reconcileAlerts, noticeOfGap, noticesOfOperation, type Alert } from './notices.ts';
import type { Notifier } from './notifier.ts';

/** If an operation ended before that, nobody wants to hear of it for the first time. */
const RECENT_MS = 86_400_000;

/** If several runners run in the same minute, only one sends the messages. If it dies meanwhile, another one does so after this time. */
const CLAIM_MS = 30_000;

interface Deps {
  readonly inventory: Inventory;
  readonly state: StateStore;
  readonly notifier: Notifier;
  readonly runtime: Pick<Runtime, 'clock' | 'runner'>;
}

/**
 * Sends first, and notes that afterwards: if the run is killed in between, the messages are sent again. Returns why the note
 * was impossible, which must not hide the run's other messages.
 */
export async function sendAlerts(
  { inventory, state, notifier, runtime }: Deps,
  result: RunResult,
): Promise<string[]> {
  const now = runtime.clock.now();
  const host = hostOf(runtime);
  const found = [...inventoryAlerts(inventory, host), ...alertsOf(result, inventory, now)];
  const { needs, known, others } = mergeAcrossHosts(result.state, found.map(withoutSecrets), { host, now });
  const { repeatMs } = inventory.notify;
  const { ledger, notices } = reconcileAlerts(known, needs, {
    now,
    repeatMs,
    unsettled: unsettledOf(result),
  });
  notifier.add([...noticeOfGap(result.state.recentRuns), ...notices]);
  const needsNow = { ...others, ...ledger };
  if (comparisonKey(needsNow) === comparisonKey(result.state.needs)) return [];
  return unlessUnwritable(async () => void (await state.update((s) => void (s.needs = needsNow))));
}

/**
 * Tells people at once that the inventory is broken or withdrawn, since a failover in this run may take hours. They are told
 * again when the error changes. Throws StandbyError if this runner may not write, and so sends nothing.
 */
export async function sendInventoryAlerts(
  { inventory, state, notifier, runtime }: Deps,
  given: readonly Alert[],
): Promise<string[]> {
  if (given.length === 0) return [];
  state.assertWritable();
  const now = runtime.clock.now();
  const found = given.map(withoutSecrets);
  const unsentAlerts = (known: State): Alert[] =>
    mergeAcrossHosts(known, found, { host: hostOf(runtime), now }).needs.filter(({ key }) => {
      const { toldAt, since } = known.needs[key] ?? { toldAt: null, since: -Infinity };
      return toldAt === null && Math.abs(now - since) >= CLAIM_MS;
    });
  if (unsentAlerts(state.read()).length === 0) return [];
  const { repeatMs } = inventory.notify;
  const fold = (news: readonly Alert[]) => reconcileAlerts({}, news, { now, repeatMs, unsettled: new Set() });
  let news: Alert[] = [];
  return unlessUnwritable(async () => {
    await state.update((s) => {
      news = unsentAlerts(s);
      for (const [key, need] of Object.entries(fold(news).ledger)) s.needs[key] = { ...need, toldAt: null };
    });
    const { ledger, notices } = fold(news);
    notifier.add(notices);
    await state.update((s) => void Object.assign(s.needs, ledger));
  });
}

export function hostOf({ runner }: Deps['runtime']): string {
  return (runner?.self ?? thisProcess()).host;
}

/** The need without secrets, since it goes into the state. */
function withoutSecrets(need: Alert): Alert {
  return {
    ...need,
    title: redact(need.title),
    text: redact(need.text),
    ...(need.next === undefined ? {} : { next: redact(need.next) }),
  };
}

async function unlessUnwritable(write: () => Promise<void>): Promise<string[]> {
  try {
    await write();
    return [];
  } catch (error) {
    if (!(error instanceof StateError || error instanceof LockedError)) throw error;
    return [messageOf(error)];
  }
}

/** Adds notices from the journals that a killed run has not sent. */
export function recoverOperationNotices(
  { notifier, runtime }: Pick<Deps, 'notifier' | 'runtime'>,
  operations: readonly Operation[],
): void {
  const since = runtime.clock.now() - RECENT_MS;
  notifier.recover(
    operations.filter((op) => (op.endedAt ?? op.createdAt) > since).flatMap(noticesOfOperation),
  );
}

/** Containers that are not well, or still count as down. That they are up again is told together with the end of their needs. */
function unsettledOf({ decisions, state }: RunResult): Set<string> {
  const well = new Set(['healthy', 'stopped-by-hand']);
  return new Set(
    decisions
      .filter(
        ({ container, verdict }) => !well.has(verdict.kind) || state.containers[container]?.down === true,
      )
      .map((d) => d.container),
  );
}

/**
 * The parts of the needs that matter for a write. Texts contain ages, which change every minute, so only the texts that
 * `status` shows have to be from this run.
 */
function comparisonKey(needs: State['needs']): string {
  return JSON.stringify(
    Object.entries(needs).map(([key, { since, toldAt, container, title, text, next, fingerprint }]) =>
      isShownInStatus(key)
        ? [key, since, toldAt, container, title, text, next, fingerprint]
        : [key, since, toldAt],
    ),
  );
}
