/** Reports a node whose failure cuts the way to every notification target that has buttons. Pure. */

import type { NotifyConfig } from '../../../../model/inventory/notify.ts';
import { finding } from '../context.ts';
import type { DoctorFinding, Subject } from '../facts.ts';
import { lossAdvice, lossText } from './dependency-text.ts';
import type { Loss } from './locate.ts';

/** `lost`: the notification targets that fail with the node. */
export function checkButtons({ to }: NotifyConfig, node: Subject, lost: readonly Loss[]): DoctorFinding[] {
  const withButtons = to.filter(({ via }) => via.kind === 'ntfy' && via.confirm === true);
  const cut = lost.filter((loss) => withButtons.some(({ name }) => name === loss.name));
  const [first] = cut;
  if (first === undefined || cut.length < withButtons.length) return [];
  const fix = {
    'name-server': lossAdvice(first),
    // A phone that is away cannot reach a local server either.
    gateway: `give ${node.name} a fence device, and set failover.auto: true for the gateway`,
    provider: `use an ntfy server that does not run on ${node.name}`,
  }[first.role];
  const text = `you could not confirm a failover from the phone while ${node.name} is down because ${lossText(first)}`;
  return [finding('buttons-on-node', node, text, fix)];
}
