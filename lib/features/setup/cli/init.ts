/** `proxwarden init`: runs a single step, or writes the inventory and continues with the guided setup. */

import { resolve, dirname, relative } from 'node:path';
import type { Invocation } from '../../../cli/command.ts';
import { inventoryDir } from '../../../cli/directories.ts';
import { main, type Commands } from '../../../cli/main.ts';
import { printErr, printOut } from '../../../cli/terminal/print.ts';
import { prompterFor } from '../../../cli/terminal/prompt.ts';
import { shellQuote } from '../../../system/sh.ts';
import { EXIT, InputError, type ExitCode } from '../../../util/errors.ts';
import { counted, shellWord } from '../../../util/text.ts';
import { keepOutOfGit } from '../install/git.ts';
import { serviceLacksRoot, shareWithService } from './init/access/service-access.ts';
import { initDirectories } from './init/directories.ts';
import { protectAddedGuests, runGuidedSetup } from './init/guided/steps.ts';
import { init } from './init/init.ts';
import { writeSchemaFile } from './init/inventory-file.ts';
import { settleNewGuests } from './init/obstacles/settle.ts';
import { offerPairSetup } from './init/pair/pair.ts';
import { runSingleStep, tellPeer } from './init/single-steps.ts';
import { initJson, initSummary } from './init/summary.ts';
import type { InitArgs, InitContext, InitResult } from './init/types.ts';

export async function runInit(args: InitArgs, invocation: Invocation, commands: Commands): Promise<ExitCode> {
  const context: InitContext = {
    ...initDirectories(args, invocation),
    flags: { ...args, ports: portsOf(args.ports) },
    invocation,
    asker: prompterFor(invocation),
    log: (text: string) => printErr(invocation.io, text),
    rootPasswords: new Map(),
  };
  if (args.dryRun || args.print) return runSteps(args, context, commands);
  let code: ExitCode;
  try {
    code = await runSteps(args, context, commands);
  } finally {
    await shareWithService(context);
  }
  if (code !== EXIT.ok || !(await serviceLacksRoot(context))) return code;
  const io = { ...invocation.io, out: context.log };
  return main(['install', '--inventory', context.dir], commands, { ...invocation, io });
}

async function runSteps(args: InitArgs, context: InitContext, commands: Commands): Promise<ExitCode> {
  const single = await runSingleStep(args, context);
  if (single !== null) return single;
  const result = await writeInventory(context);
  const code = isGuided(args, result, context)
    ? await continueGuided(args, result, context, commands)
    : await endUnguided(args, result, context);
  await tellPeer(args, context);
  return code;
}

async function writeInventory(context: InitContext): Promise<InitResult> {
  const { flags, invocation, stateDir } = context;
  const result = await init(context);
  if (flags.dryRun) return result;
  writeSchemaFile(context);
  keepOutOfGit(stateDir);
  // `init` has not written this file.
  if (flags.token?.startsWith('file:') === true)
    keepOutOfGit(resolve(invocation.cwd, flags.token.slice('file:'.length)));
  return result;
}

function isGuided(args: InitArgs, result: InitResult, { asker }: InitContext): boolean {
  // A caller that passes everything as flags is a script, and must not be prompted.
  const isScript =
    args.endpoint.length > 0 &&
    (args.token ?? args.passwordFile) !== undefined &&
    (args.systemRoots || (args.fingerprint ?? args.ca) !== undefined);
  const hasWork = result.isNew || result.draft.containers.some(({ mode }) => mode !== 'off');
  return hasWork && !args.json && !args.dryRun && (args.yes || (asker !== null && !isScript));
}

async function endUnguided(args: InitArgs, result: InitResult, context: InitContext): Promise<ExitCode> {
  const { io } = context.invocation;
  if (args.json) io.out(initJson(result, args.dryRun));
  else if (args.dryRun)
    io.out(
      [result, result.peer ?? []]
        .flat()
        .map(({ text }) => text)
        .join('---\n')
        .trimEnd(),
    );
  else printOut(io, initSummary(result, shown(result.file, context), inventoryFlag(result, context), true));
  if (args.dryRun) return EXIT.ok;
  const code = await settleNewGuests(result, { ...context, asker: null });
  if (result.draft.standalone) await offerPairSetup({ ...context, asker: null });
  for (const text of result.advice ?? []) printErr(io, text);
  return code;
}

async function continueGuided(
  args: InitArgs,
  result: InitResult,
  context: InitContext,
  commands: Commands,
): Promise<ExitCode> {
  const { dir, invocation } = context;
  const { io } = invocation;
  const [file, where] = [shown(result.file, context), inventoryFlag(result, context)];
  printOut(io, initSummary(result, file, where, false));
  // If no directory was given, `install` determines the owner of the state automatically.
  const named = (args.output ?? args.inventory) === undefined ? [] : ['--inventory', dir];
  const folders = [...named, ...(args.state === undefined ? [] : ['--state', args.state])];
  const practises = isLab(result.draft.endpoints);
  const guided = {
    ...context,
    asker: prompterFor(
      invocation,
      `${file} has been written; run \`proxwarden doctor${where}\` to see what is left to do`,
    ),
  };
  const settled = await settleNewGuests(result, guided);
  const { lines, code } = await (result.isNew ? runGuidedSetup : protectAddedGuests)({
    context: guided,
    result,
    async run(words) {
      await shareWithService(context);
      return main([...words, ...folders], commands, invocation);
    },
    isLab: practises,
  });
  printOut(io, ['', ...lines].join('\n'));
  for (const { reviews, file: path } of [result, result.peer ?? []].flat())
    if (reviews > 0)
      printOut(io, `Check ${counted(reviews, 'comment')} marked REVIEW in ${shown(path, context)}.`);
  for (const text of result.advice ?? []) printOut(io, text);
  if (practises && where !== '')
    io.out(`To use this inventory in all commands, run:\n  export PROXWARDEN_INVENTORY=${shellQuote(dir)}`);
  return code === EXIT.ok ? settled : code;
}

function shown(path: string, { invocation: { cwd } }: InitContext): string {
  return relative(cwd, path).startsWith('..') ? path : relative(cwd, path);
}

/** The flag that other commands need to find this inventory, or an empty text. */
function inventoryFlag({ file }: InitResult, context: InitContext): string {
  const isDefault = inventoryDir({}, context.invocation) === context.dir;
  return isDefault ? '' : ` --inventory ${shellWord(dirname(shown(file, context)))}`;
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
