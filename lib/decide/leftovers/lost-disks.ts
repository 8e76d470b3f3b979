/**
 * An old copy without its disks can be neither archived nor overwritten. No listing proves that a disk is gone, since an
 * unmounted directory looks empty. So its config is set aside, which frees the vmid and deletes nothing. Pure.
 */

import { configPath, guestLabel } from '../../model/cluster/guest-kind.ts';
import type { Copy } from '../../model/decision.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { onNode, shellStep } from '../../model/steps/steps.ts';
import { advice, type Advice, type Step } from '../../util/advice.ts';
import { RETIRED_CONFIG_DIRECTORY } from '../copies/same-vmid.ts';

export type ConfigPlace = Pick<Copy, 'cluster' | 'node' | 'vmid' | 'type'>;

/** The name under which an operator accepts that the original is given up without an archive. */
export const LOST_DISKS = 'disks';
export const ASIDE_DIRECTORY = `/etc/pve/${RETIRED_CONFIG_DIRECTORY}`;

/** The config's paths below /etc/pve. `at` distinguishes it from earlier configs with that vmid. */
export function asidePaths(place: ConfigPlace, at: number): { from: string; to: string } {
  const stamp = new Date(at).toISOString().replaceAll(/[-:]|\..*/g, '');
  return {
    from: configPath(place.node, place),
    to: `${RETIRED_CONFIG_DIRECTORY}/${guestLabel(place).replace(' ', '')}-from-${place.node}-${stamp}.conf`,
  };
}

/** For a cluster without a root shell. Unlike a deletion in Proxmox VE, this keeps the vmid's permissions and pool. */
export function setAsideStep(place: ConfigPlace): Step {
  return shellStep(`mv --backup=numbered /etc/pve/${configPath(place.node, place)} /root/`, 'lose-data');
}

export function giveUpAdvice(guest: string, original: ConfigPlace, hasShell: boolean): Advice {
  const steps = hasShell
    ? proxwarden('failback', guest, { 'accept-loss': LOST_DISKS })
    : advice`${onNode(original.node, setAsideStep(original))}, and repeat the failback`;
  return advice`if the disks of ${guestLabel(original)} are lost, run ${steps}; that keeps its config and deletes no volume`;
}
