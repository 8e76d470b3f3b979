/** `proxwarden init`: chooses the step of the setup that the flags ask for. */

import { resolve, dirname, relative } from 'node:path';
import type { Invocation } from '../../../cli/command.ts';
import { inventoryDir, type CommonArgs } from '../../../cli/directories.ts';
import { main, type Commands } from '../../../cli/main.ts';
import type { Io } from '../../../cli/terminal/io.ts';
import { printErr, printOut } from '../../../cli/terminal/print.ts';
import { prompterFor } from '../../../cli/terminal/prompt.ts';
import { shellQuote } from '../../../system/sh.ts';
import { toJson } from '../../../tell/formats/json.ts';
import { EXIT, InputError, type ExitCode } from '../../../util/errors.ts';
import { counted, shellWord } from '../../../util/text.ts';
import { keepOutOfGit } from '../install/git.ts';
import {
  selectCluster,
  initialSetupCommands,
  missingPrivilegeCommands,
  updateClusterPrivileges,
} from './init/access/update-privileges.ts';
import { setUpFrequentBackups } from './init/backups/frequent-backups.ts';
import { installBootHold } from './init/boot-hold.ts';
import { initDirectories } from './init/directories.ts';
import { enableAutoFailover } from './init/enable-auto.ts';
import { protectAddedGuests, runGuidedSetup } from './init/guided-setup.ts';
import { init } from './init/init.ts';
import { existingInventory, writeSchemaFile } from './init/inventory-file.ts';
import { tellOtherNode } from './init/pair/mutual.ts';
import { offerPairSetup, setUpPair } from './init/pair/pair.ts';
import { initJson, initSummary } from './init/summary.ts';
import type { InitContext, InitFlags } from './init/types.ts';

interface InitArgs extends Omit<CommonArgs, 'dryRun'>, Omit<InitFlags, 'ports'> {
  readonly ports: string | undefined;
  readonly output: string | undefined;
  readonly rights: boolean;
  readonly bootHold: boolean;
  readonly frequentBackups: boolean | undefined;
  readonly print: boolean;
}

export async function runInit(args: InitArgs, invocation: Invocation, commands: Commands): Promise<ExitCode> {
  const { io, cwd } = invocation;
  const asker = prompterFor(invocation);
  const { dir, stateDir } = initDirectories(args, invocation);
  const context: InitContext = {
    flags: { ...args, ports: portsOf(args.ports) },
    dir,
    stateDir,
    invocation,
    asker,
    log: (text: string) => printErr(io, text),
    rootPasswords: new Map(),
  };
  const tellPeer = async (): Promise<void> => {
    if (!args.json && !args.dryRun) await tellOtherNode(context);
  };
  if (args.frequentBackups === true) {
    if (
      args.rights ||
      args.bootHold ||
      args.auto ||
      (args.pair ?? args.peer ?? args.cluster ?? args.endpoint[0]) !== undefined
    )
      throw new InputError(
        '--frequent-backups applies to the whole inventory and cannot be combined with these flags; run `proxwarden init --frequent-backups`',
      );
    await setUpFrequentBackups(context, args.print);
    if (!args.print) await tellPeer();
    return EXIT.ok;
  }
  if (args.peer !== undefined && (args.rights || args.bootHold || args.print || args.pair === 'automatic'))
    throw new InputError(
      '--rights, --boot-hold, --print and --pair automatic are later steps: run them without --peer',
    );
  if (args.pair !== undefined && args.peer === undefined) {
    if (args.rights || args.bootHold || args.print || args.endpoint.length > 0)
      throw new InputError(
        '--pair is a separate step: run it without --endpoint, --rights, --boot-hold and --print',
      );
    await setUpPair(args.pair, context);
    if (args.json) io.out(toJson({ pair: args.pair }));
    await tellPeer();
    return EXIT.ok;
  }
  if (args.bootHold) {
    if (args.rights) throw new InputError('--boot-hold and --rights are separate steps: run one at a time');
    return installBootHold(selectCluster(existingInventory(context), args.cluster), context, args.print);
  }
  if (args.print) {
    const { commands: lines, about } = args.rights
      ? await missingPrivilegeCommands(context)
      : initialSetupCommands(context);
    for (const text of about) printErr(io, text);
    io.out(args.json ? toJson({ commands: lines }) : lines.join('\n'));
    return EXIT.ok;
  }
  if (args.rights) {
    tellDone(io, await updateClusterPrivileges(context));
    return EXIT.ok;
  }
  const existing =
    args.auto && args.endpoint.length === 0 && args.peer === undefined ? existingInventory(context) : null;
  if (existing !== null) {
    tellDone(io, await enableAutoFailover(existing, context));
    await tellPeer();
    return EXIT.ok;
  }
  const result = await init(context);
  if (!args.dryRun) {
    writeSchemaFile(context);
    keepOutOfGit(stateDir);
    // `init` has not written this file.
    if (args.token?.startsWith('file:') === true)
      keepOutOfGit(resolve(cwd, args.token.slice('file:'.length)));
  }
  const shown = (path: string): string => (relative(cwd, path).startsWith('..') ? path : relative(cwd, path));
  const file = shown(result.file);
  const where = inventoryDir({}, invocation) === dir ? '' : ` --inventory ${shellWord(dirname(file))}`;
  // A caller that passes everything as flags is a script, and must not be prompted.
  const isScript =
    args.endpoint.length > 0 &&
    (args.token ?? args.passwordFile) !== undefined &&
    (args.systemRoots || (args.fingerprint ?? args.ca) !== undefined);
  const hasWork = result.isNew || result.draft.containers.some(({ mode }) => mode !== 'off');
  const goesOn = hasWork && !args.json && !args.dryRun && (args.yes || (asker !== null && !isScript));
  if (args.json) io.out(initJson(result, args.dryRun));
  else if (args.dryRun)
    io.out(
      [result, result.peer ?? []]
        .flat()
        .map(({ text }) => text)
        .join('---\n')
        .trimEnd(),
    );
  else printOut(io, initSummary(result, file, where, !goesOn));
  if (!goesOn && !args.dryRun && result.draft.standalone) await offerPairSetup({ ...context, asker: null });
  if (!goesOn) {
    if (!args.dryRun) for (const text of result.advice ?? []) printErr(io, text);
    await tellPeer();
    return EXIT.ok;
  }
  // If no directory was given, `install` determines the owner of the state automatically.
  const named = (args.output ?? args.inventory) === undefined ? [] : ['--inventory', dir];
  const folders = [...named, ...(args.state === undefined ? [] : ['--state', args.state])];
  const practises = isLab(result.draft.endpoints);
  const { lines, code } = await (result.isNew ? runGuidedSetup : protectAddedGuests)({
    context: {
      ...context,
      asker: prompterFor(
        invocation,
        `${file} has been written; run \`proxwarden doctor${where}\` to see what is left to do`,
      ),
    },
    result,
    run: (words) => main([...words, ...folders], commands, invocation),
    isLab: practises,
  });
  printOut(io, ['', ...lines].join('\n'));
  for (const { reviews, file: path } of [result, result.peer ?? []].flat())
    if (reviews > 0) printOut(io, `Check ${counted(reviews, 'comment')} marked REVIEW in ${shown(path)}.`);
  for (const text of result.advice ?? []) printOut(io, text);
  if (practises && where !== '')
    io.out(`To use this inventory in all commands, run:\n  export PROXWARDEN_INVENTORY=${shellQuote(dir)}`);
  await tellPeer();
  return code;
}

function tellDone(io: Io, text: string): void {
  if (io.json === true) io.out(toJson({ text }));
  else printOut(io, text);
}

/** Whether all endpoints are on this machine. Practicing in the lab needs no service. */
function isLab(endpoints: readonly { readonly url: string }[]): boolean {
  return endpoints.every(({ url }) => /^(?:127\.|localhost$|\[::1\]$)/.test(new URL(url).hostname));
}

function portsOf(text: string | undefined): number[] {
  return (text ?? '')
    .split(',')
    .filter((part) => part.trim() !== '')
    .map((part) => {
      const port = /^\s*\d{1,5}\s*$/.test(part) ? Number(part) : 0;
      if (port < 1 || port > 65_535)
        throw new InputError(
          '--ports takes numbers from 1 to 65535, separated by commas, for example 8088,9443',
        );
      return port;
    });
}
