/** Compares a diagnosis with the warnings of the last daily check. Each is present, absent or unknown. Pure. */

import { basisOf } from '../../../decide/nodes/current-prediction.ts';
import { INTERNAL } from '../../../model/internal.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import type { Prediction } from '../../../model/state/prediction.ts';
import type { State } from '../../../model/state/state.ts';
import { onNode, shellStep, toRun } from '../../../model/steps/steps.ts';
import { listed } from '../../../util/text.ts';
import type { Diagnosis } from './diagnose.ts';
import { earlyWarnings, withFix, type EarlyWarning } from './early-warnings.ts';
import type { DoctorFacts, ReadGap } from './facts.ts';
import { withoutSuspensions } from './predictions/consequences.ts';
import { gapAdvice, gapsOf, isUnobservable } from './read-gaps.ts';

const UNVERIFIED = 'unverified';
/** What a storage that does not respond looks like. */
const ABOUT_BACKUPS = /^(backup|backup-unusable|backup-gap|target|restore|restore-blocked)( |$)/;

export interface Examination {
  readonly facts: DoctorFacts;
  readonly diagnosis: Diagnosis;
}

interface ReviewInput {
  readonly inventory: Inventory;
  readonly state: State;
  /** Reads have been failing for so long that they would obstruct a failover too. */
  readonly haveGapsLasted: boolean;
  /** An online node whose API does not respond, which explains the failed reads. */
  readonly silentNode?: string | undefined;
}

/** The warnings that apply now, including the earlier ones that could not be checked. */
export function reviewWarnings(input: ReviewInput, { facts, diagnosis }: Examination): EarlyWarning[] {
  const { inventory, state, haveGapsLasted } = input;
  // Suspensions are reported separately, and everything else continues during one.
  const consequences = withoutSuspensions(inventory, facts, diagnosis.consequences);
  const unreachable = Object.values(facts.observation.clusters).flatMap(({ cluster, via }) =>
    via === null ? [cluster] : [],
  );
  const [gap] = gapsOf(facts);
  const mayComeFromGap = ({ key, guests }: EarlyWarning): boolean =>
    gap !== undefined &&
    ((guests !== undefined && !haveGapsLasted) || (gap.storage !== undefined && ABOUT_BACKUPS.test(key)));
  const present = earlyWarnings(inventory, state, { ...diagnosis, consequences }, unreachable).filter(
    (warning) => !mayComeFromGap(warning),
  );
  const silentNode = Object.values(facts.observation.clusters)
    .flatMap(({ nodes }) => nodes)
    .find(({ online, apiAnswers }) => online && apiAnswers === false)?.name;
  if (gap !== undefined) return withUnverified({ ...input, silentNode }, gap, present);
  // No prediction is possible for a guest that is down, or whose cluster does not respond.
  const unchecked = Object.keys(facts.observation.probes).filter((name) => {
    const { verdict, current } = state.containers[name] ?? {};
    return (
      verdict?.kind === 'unhealthy' ||
      verdict?.kind === 'inconclusive' ||
      unreachable.includes(current?.cluster ?? '')
    );
  });
  for (const earlier of earlierWarnings(state)) {
    const guests = unchecked.filter((name) => earlier.guests?.includes(name) ?? true);
    const again = present.find(({ key }) => key === earlier.key);
    if (again?.guests !== undefined) again.guests = [...new Set([...again.guests, ...guests])];
    if (again === undefined && (guests.length > 0 || isUnobservable(earlier.key, facts)))
      present.push({ ...earlier, isUnknown: true });
  }
  return present;
}

/** The result of an incomplete check, which ends no warning. */
export function withUnverified(
  { inventory, state, haveGapsLasted, silentNode: node }: ReviewInput,
  gap: ReadGap,
  present: readonly EarlyWarning[] = [],
): EarlyWarning[] {
  const unknown = earlierWarnings(state)
    .filter((earlier) => !present.some(({ key }) => key === earlier.key))
    .map((earlier): EarlyWarning => ({ ...earlier, isUnknown: true }));
  const guests = Object.values(inventory.guests).flatMap(({ name, mode }) =>
    mode === 'protect' ? [name] : [],
  );
  if (!haveGapsLasted || guests.length === 0) return [...present, ...unknown];
  const title = `the protection of ${listed(guests)} is not verified`;
  const warning =
    node === undefined || (gap.storage !== undefined && gap.node !== node)
      ? { key: UNVERIFIED, title, ...withFix(gap.text, gapAdvice(gap)) }
      : {
          key: `${UNVERIFIED} ${node}`,
          title: `no response from the API of ${node}`,
          ...withFix(title, toRun(onNode(node, shellStep('systemctl restart pveproxy pvedaemon', 'none')))),
        };
  return [...present, ...unknown, { ...warning, guests }];
}

function earlierWarnings({ ahead }: State): EarlyWarning[] {
  return (ahead?.found ?? []).filter(({ key }) => !key.startsWith(UNVERIFIED));
}

/** What happens to each guest if its node fails. A failed read makes no guest count as blocked. */
export function predictionOf(
  inventory: Inventory,
  { facts, diagnosis }: Examination,
): Omit<Prediction, 'at'> {
  const isComplete = gapsOf(facts).length === 0;
  const failures = diagnosis.consequences.filter(
    ({ event, outcome }) => event === 'node-dies' && (isComplete || outcome !== 'blocked'),
  );
  return {
    ifNodeDies: Object.fromEntries(failures.map(({ container, outcome }) => [container, outcome])),
    losses: Object.fromEntries(
      failures.flatMap(({ container, action, worstLossMs, [INTERNAL]: more }) =>
        action?.backupAt == null
          ? []
          : [
              [
                container,
                {
                  backupAt: action.backupAt,
                  worstMs: worstLossMs,
                  needsConsent: more?.acceptedLoss !== undefined,
                },
              ],
            ],
      ),
    ),
    basis: basisOf(inventory, facts.observation, facts.state),
  };
}
