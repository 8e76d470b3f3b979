/** Collects facts about the ProxWarden host. */

import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { Runtime } from '../../../model/runtime.ts';
import { fileSystemSupportAt } from '../../../state/directory/location.ts';
import { messageOf } from '../../../util/errors.ts';
import type { HostFacts } from '../decide/facts.ts';

/** Includes whether the state directory is writable, which is checked without writing. */
export async function runnerFacts(stateDir: string, runtime: Pick<Runtime, 'machine'>): Promise<HostFacts> {
  const { addresses = [], macs = [] } = (await runtime.machine?.()) ?? {};
  return {
    addresses,
    macs,
    stateDir,
    stateProblem: stateProblem(stateDir),
    stateFs: fileSystemSupportAt(stateDir),
  };
}

/** The directory is created on first use. Until then its nearest existing parent is checked. */
function stateProblem(dir: string): string | null {
  let nearest = resolve(dir);
  while (!existsSync(nearest) && dirname(nearest) !== nearest) nearest = dirname(nearest);
  try {
    if (!statSync(nearest).isDirectory()) return `${nearest} is not a directory`;
    accessSync(nearest, constants.W_OK | constants.X_OK);
    return null;
  } catch (error) {
    return messageOf(error);
  }
}
