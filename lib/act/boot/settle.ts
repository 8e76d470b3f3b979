/** Carries out the verdicts of the boot rule (decide/boot/boot-rule.ts) on one node. */

import { decideBoot, type BootCase, type DueCopy, type HeldGuest } from '../../decide/boot/boot-rule.ts';
import { unusedSinceBoot } from '../../decide/health/after-boot.ts';
import { MAX_SILENT_SECONDS } from '../../model/cluster/boot-hold.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { withOnbootNote } from '../../model/copies/onboot-note.ts';
import { INTERNAL } from '../../model/internal.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { onNode } from '../../model/steps/steps.ts';
import type { PveApi } from '../../pve/api.ts';
import { advice } from '../../util/advice.ts';
import { BlockedError, messageOf, orUnknown, rethrowUnlessExpected } from '../../util/errors.ts';
import { listed } from '../../util/text.ts';
import { formatDuration } from '../../util/units.ts';
import type { ActContext } from '../operation/context.ts';
import { reconcileAction } from '../operation/reconcile-operation.ts';
import type { Step } from '../operation/steps.ts';
import { runTask } from '../operation/task.ts';
import { awaitsConversion } from './held-node.ts';

export interface BootResult {
  /** The guests that keep waiting. */
  readonly held: readonly HeldGuest[];
  /** One line for each guest that has got onboot=0. */
  readonly blocked: readonly string[];
}

interface Place extends Target {
  /** The nodes that may have newer copies. */
  readonly absent: readonly Target[];
  /** The node's hold starts the guests with onboot=1 that do not wait. */
  readonly obeys: boolean;
}

/** Decides on each due copy, and blocks the replaced ones. One that cannot be blocked keeps waiting. */
export async function settle(
  context: ActContext,
  boot: Omit<BootCase, 'gateways'>,
  place: Place,
  due: readonly DueCopy[],
): Promise<BootResult> {
  const { apis, reporter, signal } = context;
  const api = apis.get(place.cluster);
  const [held, blocked]: [HeldGuest[], string[]] = [[], []];
  if (api === undefined || due.length === 0) return { held, blocked };
  const network = await orUnknown(api.survey.nodeNetwork(place.node, { signal }), signal);
  const gateways = network?.gateways ?? (place.obeys ? null : []);
  const verdicts = due.map((one) => ({ one, verdict: decideBoot({ ...boot, gateways }, one) }));
  const isUntried = ({ guest, copy }: DueCopy): boolean =>
    unusedSinceBoot(copy, boot.state.containers[guest.name] ?? { lastHealthyAt: null }, boot.observation) !==
    null;
  const isLeftToHold = ({ starter }: DueCopy): boolean => starter === 'node' && place.obeys;
  const unheard = verdicts.flatMap(({ one, verdict }) =>
    verdict.kind === 'risk' && verdict.cause === 'unheard' && (isLeftToHold(one) || isUntried(one))
      ? [one.guest.name]
      : [],
  );
  if (unheard.length > 0) reportUnheardStart(context, place, unheard);
  for (const { one, verdict } of verdicts) {
    const { guest, copy, starter } = one;
    const startup = detailOfCopy(boot.observation, copy)?.config.startup;
    const entry = { name: guest.name, vmid: copy.vmid, starter, startup };
    if (verdict.kind === 'start') continue;
    const say = (what: string): string => {
      const text = `${guestLabel(copy)} on ${place.node} ${what}`;
      reporter.report({ kind: 'note', level: 'warn', container: guest.name, text });
      return `${guest.name}: ${text}`;
    };
    try {
      if (verdict.kind === 'wait') held.push({ ...entry, why: verdict.why, asksOwner: verdict.asksOwner });
      else if (verdict.kind === 'block') {
        if (await turnOnbootOff(api, one, signal))
          blocked.push(say(`now has onboot=0, because ${verdict.why}`));
      } else if (isUntried(one)) {
        if (isLeftToHold(one) || (await start(context, one))) say(`starts, although ${verdict.why}`);
        else held.push({ ...entry, why: `${verdict.why}, and its start has failed`, asksOwner: true });
      }
    } catch (error) {
      // An operation may own the guest. That must not keep the run from the others, or from its alerts.
      rethrowUnlessExpected(error, signal);
      held.push({ ...entry, why: `${verdict.why}, and ${messageOf(error)}`, asksOwner: true });
    }
  }
  return { held, blocked };
}

/** Stands for the start by onboot=1, so it does not wait for the service. False: it has failed, which is reported. */
async function start(context: ActContext, { guest, copy }: DueCopy): Promise<boolean> {
  // The node's own record is always writable, but the journal is shared, and an older release could not read it.
  if (awaitsConversion()) throw new BlockedError('the upgrade of ProxWarden is not complete');
  const step: Step = {
    name: 'start at boot',
    async run(own, record) {
      const issue = (api: PveApi): Promise<string> => api.start(copy.node, copy.vmid, { signal: own.signal });
      await runTask(own, record, { ...copy, verb: 'start', issue });
      return `${guestLabel(copy)} started on ${copy.node}`;
    },
  };
  return reconcileAction(guest, `start ${guestLabel(copy)} on ${copy.node}`, [step], {
    isQuiet: true,
    isOnce: true,
  })(context);
}

/** False: it was off. */
async function turnOnbootOff(
  api: PveApi,
  { copy: { node, vmid } }: DueCopy,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const { description, onboot } = await api.guestDetail(node, vmid, { signal, statusMs: 0 });
  if (!onboot) return false;
  // With the note, onboot returns if this copy becomes the current one again.
  const noted = withOnbootNote(description, { was: true, by: ['boot-hold'] });
  await api.setConfig(node, vmid, { onboot: false, description: noted }, { signal });
  return true;
}

/** Queued before the start, and sent once a target accepts messages again. */
function reportUnheardStart(
  { reporter }: ActContext,
  { node, absent }: Place,
  names: readonly string[],
): void {
  const others = listed(absent.map((other) => other.node));
  const next = advice`power on ${others} if that has not happened, then run ${onNode(node, proxwarden('status'))}`;
  reporter.report({
    kind: 'note',
    level: 'warn',
    container: null,
    urgent: true,
    title: `${node} has started guests without an answer`,
    text: `No alert could be sent for ${formatDuration(MAX_SILENT_SECONDS * 1000)}, so ${node} has started ${listed(names)}. A guest that ${others} had taken over runs with old data`,
    next,
    [INTERNAL]: { despiteIsolation: true },
  });
}
