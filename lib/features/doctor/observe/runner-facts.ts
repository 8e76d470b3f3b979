/** The machine that ProxWarden runs on. */
import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { HostFacts } from '../decide/facts.ts';
import { messageOf } from '../../../util/errors.ts';
import { fileSystemSupportAt } from '../../../state/directory/location.ts';
import type { Runtime } from '../../../model/runtime.ts';

/** Facts about this machine's user, and whether the state folder can be written (nothing is written). */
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

/** The folder is made when it is first needed. Until then the nearest existing parent counts. */
function stateProblem(dir: string): string | null {
  let nearest = resolve(dir);
  while (!existsSync(nearest) && dirname(nearest) !== nearest) nearest = dirname(nearest);
  try {
    if (!statSync(nearest).isDirectory()) return `${nearest} is not a folder`;
    accessSync(nearest, constants.W_OK | constants.X_OK);
    return null;
  } catch (error) {
    return messageOf(error);
  }
}
