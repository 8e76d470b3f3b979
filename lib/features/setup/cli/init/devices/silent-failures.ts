/** Offers a remedy if a node's failure would cut off all alerts: another target, or a heartbeat. */

import { textOf } from '../../../../../util/advice.ts';
import { capitalize } from '../../../../../util/text.ts';
import type { Loss } from '../../../../doctor/decide/dependencies/locate.ts';
import {
  silentFailures,
  silentFailureStep,
  silentFailureText,
} from '../../../../doctor/decide/dependencies/silent-failures.ts';
import { diagnoseSetup, type SetupDiagnosis } from '../guided/setup.ts';
import type { InitContext } from '../types.ts';
import { offerTargetWithoutNameServer, type Destination } from './alerts.ts';
import { offerHeartbeat } from './heartbeat.ts';

/** Asks for one more target if all need a name server that is a guest. Returns the new diagnosis; null: none was added. */
export async function offerSurvivingTarget(
  result: Destination,
  { inventory, facts }: SetupDiagnosis,
  context: InitContext,
): Promise<SetupDiagnosis | null> {
  const loss = silentFailures(inventory, facts).find(needsNameServer);
  return loss !== undefined && (await offerTargetWithoutNameServer(loss, result, inventory, context))
    ? diagnoseSetup(context, undefined)
    : null;
}

/** Asks for a heartbeat where no other target is the simpler remedy. Returns the warnings that remain. */
export async function settleSilentFailures(
  result: Destination,
  diagnosed: SetupDiagnosis,
  context: InitContext,
): Promise<string[]> {
  const losses = silentFailures(diagnosed.inventory, diagnosed.facts);
  const isSettled =
    !losses.every(needsNameServer) && (await offerHeartbeat(result, losses.map(silentFailureText), context));
  return isSettled ? [] : silentFailureLines(diagnosed);
}

export function silentFailureLines({ inventory, facts }: SetupDiagnosis): string[] {
  return silentFailures(inventory, facts).map(
    (loss) => `${silentFailureText(loss)} ${capitalize(textOf(silentFailureStep(loss)))}.`,
  );
}

function needsNameServer({ role }: Loss): boolean {
  return role === 'name-server';
}
