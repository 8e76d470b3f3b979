/** Describes a rehearsal for the operator's confirmation. */
import type { RehearsalPlan } from '../act/plan.ts';
import { MAX_POWER_OFF_MS } from '../act/steps.ts';
import { fenceName } from '../../../model/inventory/fence.ts';
import { labelWithName } from '../../../model/rehearsal.ts';
import { listed } from '../../../util/text.ts';
import { formatDuration, formatSize } from '../../../util/units.ts';

/** How many guests are named. */
const LIST_MAX = 50;

export function rehearsalText({ place, make, fence, guests }: RehearsalPlan): string {
  const { node } = place;
  const here = guests.filter((guest) => guest.node === node);
  const others = listed(here.map(labelWithName), LIST_MAX);
  const made =
    make.volid === null
      ? `A small virtual machine is made on ${node}, with an empty disk and without a network, and backed up.`
      : `A small container is made on ${node}, without a network, from ${make.volid} (${formatSize(make.backup.size)}), and backed up.`;
  const steps = [
    made,
    here.length === 0 ? `Nothing else runs on ${node}.` : `These are shut down: ${others}.`,
    `The ${fenceName(fence)} fence cuts the power of ${node}.`,
    'The small guest comes back on another node by itself, as yours would.',
    `You give ${node} its power again, within ${formatDuration(MAX_POWER_OFF_MS)}. After that, what ran there is failed over from its backups.`,
    `All that ran is started again, and the small guest is deleted.`,
  ];
  return [
    `The death of ${node} is rehearsed. It takes some ten minutes.`,
    ...steps.map((step, index) => `  ${index + 1}. ${step}`),
    'Ctrl-C ends it at any time; what was shut down is started again.',
  ].join('\n');
}
