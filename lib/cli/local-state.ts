/** Earlier releases used `./state` beside the service's inventory. An operation that is open there must still finish. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { openOperations } from '../state/operations.ts';
import { installedDirs } from '../system/service-paths.ts';
import { StateError } from '../util/errors.ts';
import { shellWord } from '../util/text.ts';
import type { Invocation } from './command.ts';
import {
  isInventoryChosen,
  directoryArgs,
  inventoryPath,
  isSameDir,
  stateDir,
  type DirectoryPair,
} from './directories.ts';
import { printWarnings } from './terminal/print.ts';

/** Warns of such operations. Returns the `--state` for a command that resumes them; others use the service's state. */
export function stateOfOpenOperations(
  command: string,
  flags: Readonly<Record<string, unknown>>,
  invocation: Invocation,
  installed?: DirectoryPair,
): { readonly state?: string } {
  const { runtime, cwd, io } = invocation;
  const args = directoryArgs(flags);
  const local = join(cwd, 'state');
  if ((args.state ?? runtime.env['PROXWARDEN_STATE']) !== undefined || !existsSync(local)) return {};
  if (!isInventoryChosen(args, invocation)) return {};
  const service = installed ?? installedDirs();
  if (
    service === null ||
    stateDir(args, invocation, service) !== service.state ||
    isSameDir(local, service.state)
  )
    return {};
  try {
    const open = openOperations(local, { clock: runtime.clock }).running();
    const resumes = open.some(({ id }) => command === 'check-and-failover' || flags['resume'] === id);
    const next = resumes
      ? 'this command uses that directory'
      : `to finish it, run \`proxwarden check-and-failover --inventory ${shellWord(inventoryPath(args, invocation, service))} --state ${shellWord(local)}\``;
    printWarnings(
      io,
      open.map(
        ({ id, container }) =>
          `operation ${id} of ${container} is open in ${local}, which the service does not read; ${next}`,
      ),
    );
    return resumes ? { state: local } : {};
  } catch (error) {
    if (!(error instanceof StateError)) throw error;
    printWarnings(io, [`cannot look for open operations in ${local}: ${error.message}`]);
    return {};
  }
}
