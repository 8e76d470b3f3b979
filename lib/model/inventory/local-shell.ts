import type { Inventory } from './inventory.ts';

/** Only root can use `shell: local`. */
export function hasLocalShell({ clusters }: Pick<Inventory, 'clusters'>): boolean {
  return Object.values(clusters).some(({ shell }) => shell?.kind === 'local');
}
