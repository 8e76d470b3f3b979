import type { Inventory } from '../../../model/inventory/inventory.ts';

/** What the owner trusts by giving ProxWarden a root shell on the nodes. */
export const ROOT_SHELL_WARNING =
  'With the root shell, whoever can merge into the inventory gets root on the nodes. With a CI runner, so does whoever can push. A forged backup of a privileged container can also get root.';

export function rootShellWarnings({ clusters }: Inventory): string[] {
  return Object.values(clusters).some(({ shell }) => shell !== null) ? [ROOT_SHELL_WARNING] : [];
}
