import type { Inventory } from '../model/inventory/inventory.ts';
import type { State } from '../model/state/state.ts';

/** Why an outage may reach nobody, with the next step; null: there is a target to rely on. Pure. */
export function whyNobodyIsAlerted(
  { notify: { to } }: Pick<Inventory, 'notify'>,
  state: Pick<State, 'proxmoxTestedAt'> | null,
): string | null {
  if (to.length === 0) return 'No notification target is set, so no alert is sent. Run `proxwarden init`.';
  return to.every(({ via }) => via.kind === 'proxmox') && state?.proxmoxTestedAt === undefined
    ? 'Alerts go only through Proxmox VE, and may not reach you. Run `proxwarden notify test` at a terminal.'
    : null;
}
