/** Prompts on a terminal, with or without echo. Ctrl-C or the end of input aborts a prompt. */

import { createInterface, type Interface } from 'node:readline/promises';
import { Writable } from 'node:stream';
import { FailedError, InterruptedError } from '../../util/errors.ts';
import { plainText } from '../../util/text.ts';
import { reserveTerminal } from '../../util/waits.ts';

export interface Prompter {
  /** Returns the trimmed answer, or `fallback` if it is empty. The prompt shows the fallback. */
  ask(question: string, fallback?: string): Promise<string>;
  /** Prompts for a secret, without echo or history. */
  secret(question: string): Promise<string>;
  /** Requires an explicit `yes` or `no`, for irreversible actions. */
  confirm(question: string): Promise<boolean>;
}

/** Prompts for yes or no; Enter means `fallback`. For harmless or reversible actions. */
export async function askYesNo(asker: Prompter, question: string, fallback: boolean): Promise<boolean> {
  for (let text = question; ; text = 'Enter yes or no:') {
    const answer = (await asker.ask(text, fallback ? 'yes' : 'no')).toLowerCase();
    if (/^(?:y|yes)$/.test(answer)) return true;
    if (/^(?:n|no)$/.test(answer)) return false;
  }
}

export const INTERRUPTED = 'interrupted: nothing was changed';

/**
 * Prompts on a terminal. Each prompt opens and closes readline, so that Ctrl-C works as usual in between.
 * `interrupted`: the error message for an interrupted prompt.
 */
export function terminalPrompter(
  input: NodeJS.ReadableStream,
  output: NodeJS.WritableStream,
  signal: AbortSignal,
  interrupted = INTERRUPTED,
): Prompter {
  async function question(text: string, echo: boolean): Promise<string> {
    let muted = false;
    const mutableOutput = new Writable({
      write(chunk: Buffer, _encoding, done) {
        if (!muted) output.write(chunk);
        done();
      },
    });
    // `terminal`: the input is read key by key, so that the terminal itself echoes nothing.
    const releaseTerminal = reserveTerminal();
    const readline = createInterface({ input, output: mutableOutput, terminal: true, historySize: 0 });
    // After Ctrl-Z and `fg`, readline pauses its input.
    readline.on('SIGCONT', () => readline.resume());
    try {
      const answer = rejectOnClose(readline, signal, interrupted);
      const pendingAnswer = readline.question(`${text} `, { signal });
      // Mute only now that the prompt has been printed.
      muted = !echo;
      return (await Promise.race([pendingAnswer, answer])).trim();
    } catch (error) {
      // Without Enter, the error would continue the prompt's line.
      if (echo) output.write('\n');
      throw signal.aborted ? new InterruptedError(interrupted, { cause: error }) : error;
    } finally {
      muted = false;
      readline.close();
      releaseTerminal();
      if (!echo) output.write('\n');
    }
  }

  return {
    async ask(text, fallback) {
      const answer = await question(fallback === undefined ? text : `${text} [${plainText(fallback)}]`, true);
      return answer === '' ? (fallback ?? '') : answer;
    },
    secret: (text) => question(text, false),
    async confirm(text) {
      let answer = (await question(`${text} [yes/no]`, true)).toLowerCase();
      while (answer !== 'yes' && answer !== 'no')
        answer = (await question('Enter yes or no:', true)).toLowerCase();
      return answer === 'yes';
    },
  };
}

/** The invocation's own prompter, else one for this process's terminal, else null. */
export function prompterFor(
  {
    signal,
    asker,
  }: { readonly signal: AbortSignal; readonly asker?: ((signal: AbortSignal) => Prompter) | undefined },
  interrupted?: string,
): Prompter | null {
  if (asker !== undefined) return asker(signal);
  const { stdin, stderr } = process;
  return stdin.isTTY && stderr.isTTY ? terminalPrompter(stdin, stderr, signal, interrupted) : null;
}

/** Rejects on Ctrl-C or when the input closes. */
function rejectOnClose(readline: Interface, signal: AbortSignal, interrupted: string): Promise<never> {
  return new Promise((_, reject) => {
    readline.once('SIGINT', () => reject(new InterruptedError(interrupted)));
    readline.once('close', () => {
      if (!signal.aborted)
        reject(new FailedError(`the input ended before all questions were answered; ${interrupted}`));
    });
  });
}
