/** Containers and virtual machines of which nothing can be asked but whether they run. */
import type { ProtectedGuest } from './inventory.ts';

/** Whether its checks pass as soon as it runs: a service that hangs is not noticed, nor one that does not come back after a failover. */
export function hasOnlyStatusCheck({ checks, require }: Pick<ProtectedGuest, 'checks' | 'require'>): boolean {
  const runs = checks.filter(({ kind }) => kind === 'runs').length;
  return runs > 0 && (require === 'any' || runs === checks.length);
}

/** The same for people. */
export const STATUS_ONLY_TEXT = 'only that it runs is checked, not that its service answers';
