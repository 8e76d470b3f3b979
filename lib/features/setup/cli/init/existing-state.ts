import { existsSync } from 'node:fs';
import type { State } from '../../../../model/state/state.ts';
import { openState } from '../../../../state/store.ts';
import type { InitContext } from './types.ts';

/** Null: ProxWarden has not run here yet. */
export function readExistingState({ stateDir, invocation }: InitContext): State | null {
  if (!existsSync(stateDir)) return null;
  const { clock } = invocation.runtime;
  return openState(stateDir, { clock }).read();
}
