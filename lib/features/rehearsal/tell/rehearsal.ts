/** Describes a rehearsal for the operator's confirmation. */

import { fenceName } from '../../../model/inventory/fence.ts';
import { labelWithName } from '../../../model/rehearsal.ts';
import { listed } from '../../../util/text.ts';
import { formatDuration, formatSize } from '../../../util/units.ts';
import type { RehearsalPlan } from '../act/plan.ts';
import { MAX_POWER_OFF_MS } from '../act/steps.ts';

/** How many guests are named. */
const LIST_MAX = 50;

export function rehearsalText(
  { place, make, fence, guests }: RehearsalPlan,
  { dryRun }: { readonly dryRun: boolean },
): string {
  const { node } = place;
  const here = guests.filter((guest) => guest.node === node);
  const others = listed(here.map(labelWithName), LIST_MAX);
  const create =
    make.volid === null
      ? `Create a small test VM on ${node} with an empty disk and no network, and back it up.`
      : `Create a small test container on ${node} from ${make.volid} (${formatSize(make.backup.size)}) with no network, and back it up.`;
  const steps = [
    create,
    ...(here.length === 0 ? [] : [`Shut down ${others}.`]),
    `Power off ${node} with its ${fenceName(fence)} fence device.`,
    'Fail over the test guest to another node automatically.',
    `Ask you to power on ${node}. If it is not back online within ${formatDuration(MAX_POWER_OFF_MS)}, its guests are failed over from their backups.`,
    'Start the guests that were shut down, and delete the test guest.',
  ];
  return [
    `Rehearsing a failure of ${node} takes about ten minutes. ProxWarden ${dryRun ? 'would' : 'will'}:`,
    ...steps.map((step, index) => `  ${index + 1}. ${step}`),
    ...(dryRun ? [] : ['Press Ctrl-C to cancel at any time. Guests that were shut down are started again.']),
  ].join('\n');
}
