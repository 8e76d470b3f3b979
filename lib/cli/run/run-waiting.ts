/** A run on an upgraded node that may not convert the shared state yet. It polls on its local record, and acts on no guest. */

import { checkGuests, resultOf, type RunOptions, type RunResult } from '../../act/check-and-failover.ts';
import { hostBootTime } from '../../act/two-nodes/marker-rule.ts';
import type { State } from '../../model/state/state.ts';
import type { UpgradeWait } from '../../model/state/upgrade-wait.ts';
import { readMembership } from '../../state/directory/members.ts';
import { nodesToUpgrade } from '../../state/installed-nodes.ts';
import { saveRecord } from '../../state/on-nodes/local-record.ts';
import {
  forgetUpgradeWait,
  markUpgraded,
  upgradedNodes,
  upgradeWaitFile,
} from '../../state/on-nodes/upgrade.ts';
import { openState, type StateStore } from '../../state/store.ts';
import { outdatedNodeAlert, unfinishedUpgradeAlert } from '../../tell/notify/conditions/upgrade-alerts.ts';
import type { Alert } from '../../tell/notify/facts/notices.ts';
import { reconcileAlerts } from '../../tell/notify/ledger/reconcile-alerts.ts';
import { sendOnlyAlert } from '../../tell/notify/send-alerts.ts';
import { textOf } from '../../util/advice.ts';
import { stateDir } from '../locate/directories.ts';
import { copySharedFiles, markLoneQuorum } from '../open/local-record.ts';
import type { UpgradeObstacle } from '../open/upgrade.ts';
import type { Session } from '../session.ts';

/** Returns the guests whose newest backup one of these nodes should have copied. */
type FindUncopied = (session: Session, run: RunResult, keepers: readonly string[]) => Promise<string[]>;

export async function runWaiting(
  session: Session,
  obstacle: UpgradeObstacle,
  options: RunOptions,
  findUncopied: FindUncopied,
): Promise<RunResult> {
  const { runtime, args, invocation } = session;
  const shared = openState(stateDir(args, invocation), runtime);
  const { node, online } = readMembership();
  const startedAt = runtime.clock.now();
  markUpgraded(shared.dir, shared.read(), node);
  await markLoneQuorum(shared.dir, session);
  const poll = { ...(await checkGuests(session, options, false)), decisions: [], findings: [] };
  const result = resultOf(session, poll, { outcomes: [], failures: [] });
  const reporting = ({ text, next }: Alert, errors: readonly string[] = []): RunResult => ({
    ...result,
    problems: [`${text} → ${textOf(next ?? '')}`, ...errors].map((each) => ({ kind: 'sight', text: each })),
  });
  if (obstacle.kind === 'outdated') {
    const alert = outdatedNodeAlert(obstacle.nodes, obstacle.why);
    return reporting(alert, await sendOnlyAlert(session, alert));
  }
  const upgraded = upgradedNodes(shared.dir, shared.read()).filter((name) => online.includes(name));
  const alert = unfinishedUpgradeAlert({
    node,
    upgraded,
    older: Object.keys(obstacle.onlineSince),
    uncopied: await findUncopied(session, result, upgraded),
  });
  await keepWaiting(session, shared, alert, { at: startedAt, onlineSince: obstacle.onlineSince });
  return reporting(alert);
}

/** Sends what is due, and then makes the record a copy of the shared state again, as after any run with quorum. */
async function keepWaiting(
  session: Session,
  shared: StateStore,
  alert: Alert,
  wait: Pick<UpgradeWait, 'at' | 'onlineSince'>,
): Promise<void> {
  const { state: record, inventory, notifier, runtime, signal } = session;
  const file = upgradeWaitFile(record.local);
  const known = { ...file.read()?.needs, ...isolationAlerts(record.read(), shared.read()) };
  const present = {
    now: runtime.clock.now(),
    repeatMs: inventory.notify.repeatMs,
    unsettled: new Set<string>(),
  };
  const { ledger: needs, notices } = reconcileAlerts(known, [alert], present);
  // A delivery compares its notice with these.
  await record.update((s) => void Object.assign(s.needs, needs));
  notifier.add(notices);
  file.write({ version: 1, ...wait, needs });
  await notifier.flush(signal);
  await record.update(({ ownNode }) => void delete ownNode?.forkedFrom);
  await saveRecord(shared, await hostBootTime(runtime), runtime);
  if (session.broken === null) copySharedFiles(session);
}

/** The alerts that this node has sent during an isolation. No other node knows them, so it ends them itself. */
function isolationAlerts({ needs, ownNode }: State, shared: State): State['needs'] {
  const keys = ['sight', `boot-hold ${ownNode?.name}`];
  return Object.fromEntries(
    Object.entries(needs).filter(
      ([key, { toldAt }]) => keys.includes(key) && toldAt !== shared.needs[key]?.toldAt,
    ),
  );
}

/** After the conversion, sends the all-clear of the wait once no node needs an upgrade. */
export function endUpgradeWait({ state, notifier, runtime }: Session): void {
  const wait = upgradeWaitFile(state.local).read();
  if (wait === null || nodesToUpgrade(state.read()).length > 0) return;
  const present = { now: runtime.clock.now(), repeatMs: null, unsettled: new Set<string>() };
  notifier.add(reconcileAlerts(wait.needs, [], present).notices);
  forgetUpgradeWait(state.local);
}
