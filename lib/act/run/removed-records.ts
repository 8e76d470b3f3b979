/** The backups that ProxWarden has protected for a guest outlast its record, so that they are released if it returns. */

import type { State } from '../../model/state/state.ts';
import { TOLD } from '../../model/state/told.ts';
import { getOwn } from '../../util/lists.ts';

export function removeRecord(state: State, name: string): void {
  const kept = state.containers[name]?.kept?.filter(({ refused }) => refused === undefined) ?? [];
  if (kept.length > 0) state.keptOfRemoved = { ...state.keptOfRemoved, [name]: kept };
  delete state.containers[name];
  delete state.followed[name];
  delete state.told[TOLD.decision + name];
}

/** For a guest that is in the inventory. It may have been removed from there earlier. */
export function resumeRecord(state: State, name: string): void {
  const { containers, forgotten, keptOfRemoved = {} } = state;
  const [record, kept] = [containers[name], getOwn(keptOfRemoved, name)];
  delete forgotten[name];
  if (record === undefined || kept === undefined) return;
  containers[name] = { ...record, kept: [...kept, ...(record.kept ?? [])] };
  delete keptOfRemoved[name];
}
