/** Runs a command as the instance on a node of the lab's mutual pair: with that node's name, uptime and state. */

import { join, resolve } from 'node:path';
import type { Commands, Invocation } from '../../cli/command.ts';
import { main } from '../../cli/main.ts';
import { printFailure, toCommandFailure } from '../../cli/terminal/print.ts';
import type { Runtime } from '../../model/runtime.ts';
import { livenessOf, thisProcess } from '../../state/lock/owner.ts';
import { labDirectory } from '../../system/lab-run-file.ts';
import { FailedError, InputError, ProxwardenError, type ExitCode } from '../../util/errors.ts';
import { connectLab } from '../control/client.ts';

const VARIABLE = 'PROXWARDEN_LAB_NODE';
const UNSET = `to run commands outside the lab's nodes, run \`unset ${VARIABLE}\``;

/** Like `main`. `lab` itself and the help run on no node. */
export async function mainOnLabNode(
  argv: readonly string[],
  commands: Commands,
  invocation: Invocation,
): Promise<ExitCode> {
  const name = argv.find((word) => Object.hasOwn(commands, word));
  if (
    name === undefined ||
    ['lab', 'demo', 'completion'].includes(name) ||
    argv.includes('--help') ||
    argv[0] === 'help'
  )
    return main(argv, commands, invocation);
  try {
    return await main(argv, commands, { ...invocation, runtime: await runtimeOnNode(argv, invocation) });
  } catch (error) {
    if (!(error instanceof ProxwardenError)) throw error;
    printFailure(invocation.io, toCommandFailure(error));
    return error.exitCode;
  }
}

async function runtimeOnNode(
  argv: readonly string[],
  { runtime, cwd, signal }: Invocation,
): Promise<Runtime> {
  const { [VARIABLE]: node = '', PROXWARDEN_INVENTORY: inventory } = runtime.env;
  if (inventory === undefined)
    throw new InputError(`${VARIABLE} needs the lab's inventory in PROXWARDEN_INVENTORY`, { hint: UNSET });
  const dir = resolve(cwd, inventory);
  // A real inventory must never be used under a node's name and with the lab's state.
  const named = argv.flatMap((word, index) =>
    word === '--inventory' ? [argv[index + 1] ?? ''] : (/^--inventory=(.*)/.exec(word)?.slice(1) ?? []),
  );
  if (named.some((other) => resolve(cwd, other) !== dir))
    throw new InputError(`${VARIABLE} applies only to the lab in ${dir}`, { hint: UNSET });
  const { nodes, bootedAt } = await (await connectLab(dir, { signal })).status();
  const status = nodes.find(({ name }) => name === node);
  const names = nodes.map(({ name }) => name).join(', ');
  if (status === undefined) throw new InputError(`${VARIABLE} is ${node}, but the lab's nodes are ${names}`);
  if (status.power === 'off' || status.network === 'cut')
    throw new FailedError(
      `${node} is ${status.power === 'off' ? 'off' : 'disconnected'}, so it runs no commands`,
      {
        hint: `run \`proxwarden lab ${status.power === 'off' ? 'revive' : 'fix'} ${node}\`, or set ${VARIABLE} to another node`,
      },
    );
  const self = thisProcess();
  return {
    ...runtime,
    env: { ...runtime.env, PROXWARDEN_STATE: join(labDirectory(dir), 'state', node) },
    machine: () =>
      Promise.resolve({ addresses: [], macs: [], upMs: runtime.clock.now() - (bootedAt?.[node] ?? 0) }),
    runner: {
      self: { ...self, host: node },
      liveness: (owner) => livenessOf({ ...owner, host: self.host }),
    },
  };
}
