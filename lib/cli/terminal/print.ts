import { InventoryError } from '../../inventory/problems.ts';
import type { Event } from '../../model/events.ts';
import { toJson } from '../../tell/formats/json.ts';
import { wrapLines } from '../../tell/formats/wrap.ts';
import { textOf, type Advice } from '../../util/advice.ts';
import type { ExitCode, ObstacleList, ProxwardenError } from '../../util/errors.ts';
import { redact } from '../../util/redact.ts';
import { oneLine } from '../../util/text.ts';
import type { Io } from './io.ts';

/** Prints a message on stderr, redacted, and word-wrapped on a terminal. */
export function printErr(io: Io, text: string): void {
  const clean = redact(text);
  io.err(io.tty ? wrapLines(clean, io.columns, true) : clean);
}

/** Prints a result on stdout, word-wrapped on a terminal unless it is JSON. Tables go to `io.out` directly. */
export function printOut(io: Io, text: string): void {
  io.out(io.tty && io.json !== true ? wrapLines(text, io.columns, true) : text);
}

/** Prints a command's result in the form that was requested. Both are required, so that neither can be forgotten. */
export function printResult(
  io: Io,
  { json, text }: { readonly json: object; readonly text: string | readonly string[] },
): void {
  if (io.json === true) io.out(toJson(json));
  else for (const line of [text].flat()) printOut(io, line);
}

/** Prints what a dry run would do for each guest. */
export function printPreviews(
  io: Io,
  previews: readonly { readonly container: string; readonly text: string }[],
): void {
  printResult(io, { json: previews, text: previews.map(({ text }) => text) });
}

/** Prints an operation's result for pipes and programs. A terminal or a common log has already shown it. */
export function printOutcome(io: Io, text: string): void {
  if ((!io.tty && io.isOneLog !== true) || io.json === true) io.out(text);
}

/** Announces a dry run on stderr, so that its result can still be redirected to a file. */
export function printDryRun(io: Io): void {
  if (io.json !== true) printErr(io, 'Dry run: nothing is changed.');
}

/** Prints a fact about the whole run on stderr. */
export function printNote(io: Io, text: string): void {
  if (io.json === true)
    io.err(toJson({ kind: 'note', level: 'info', container: null, text } satisfies Event, 0));
  else printErr(io, text);
}

/** Prints warnings about the whole run. In JSON they have the same form as those about a guest. */
export function printWarnings(io: Io, texts: readonly string[]): void {
  for (const text of texts.map(oneLine))
    if (io.json === true)
      io.err(toJson({ kind: 'note', level: 'warn', container: null, text } satisfies Event, 0));
    else printErr(io, `warning: ${text}`);
}

interface CommandFailure {
  readonly message: string;
  readonly hint?: Advice | undefined;
  readonly exitCode: ExitCode;
  readonly list?: ObstacleList | undefined;
}

/** Prints a command's error and the next step, as text or as one line of JSON. */
export function printFailure(io: Io, { message, hint, exitCode, list }: CommandFailure): void {
  if (io.json === true)
    return io.err(JSON.stringify({ kind: 'error', exitCode, message, hint: textOf(hint) }));
  const shown = io.shownFailures ?? [];
  if (list !== undefined) return printObstacles(io, list, shown);
  const rest = shown.reduce(
    (text, cause) => text.replace(`: ${cause}`, '').replace(`; ${cause}`, ''),
    message,
  );
  if (!shown.includes(message)) printErr(io, `proxwarden: ${rest}`);
  if (hint !== undefined) printErr(io, `  → ${textOf(hint)}`);
}

/** `shown`: the reasons that the progress has printed already. */
function printObstacles(io: Io, { heading, reasons, steps }: ObstacleList, shown: readonly string[]): void {
  const news = reasons.filter((reason) => !shown.some((cause) => reason.endsWith(cause))).map(oneLine);
  if (news.length > 1) {
    printErr(io, `proxwarden: ${heading}:`);
    for (const reason of news) printErr(io, `  - ${reason}`);
  } else printErr(io, ['proxwarden', heading, ...news].join(': '));
  for (const step of steps) printErr(io, `  → ${oneLine(textOf(step))}`);
}

/** The message on one line; an inventory with several problems gets a line for each. */
export function toCommandFailure(error: ProxwardenError): CommandFailure {
  return {
    message: error instanceof InventoryError ? error.message : oneLine(error.message),
    hint: error.hint === undefined ? undefined : oneLine(textOf(error.hint)),
    exitCode: error.exitCode,
    list: error.list,
  };
}
