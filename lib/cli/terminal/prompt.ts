/** Asks a person at a terminal, with or without echo. Ctrl-C and the end of the input end a question. */
import { createInterface, type Interface } from 'node:readline/promises';
import { Writable } from 'node:stream';
import { FailedError, InterruptedError } from '../../util/errors.ts';
import { plainText } from '../../util/text.ts';
import { reserveTerminal } from '../../util/waits.ts';

export interface Prompter {
  /** Returns the answer without blanks around it, or `fallback`, which is shown, when it is empty. */
  ask(question: string, fallback?: string): Promise<string>;
  /** Asks for a secret, which is neither echoed, nor remembered, nor shown afterwards. */
  secret(question: string): Promise<string>;
  /** Asks for a written `yes` or `no`, since this can't be undone. */
  confirm(question: string): Promise<boolean>;
}

/** Whether the person says yes; Enter means `fallback`. For harmless actions, or those that can be undone. */
export async function askYesNo(asker: Prompter, question: string, fallback: boolean): Promise<boolean> {
  for (let text = question; ; text = 'Please type yes or no:') {
    const answer = (await asker.ask(text, fallback ? 'yes' : 'no')).toLowerCase();
    if (/^(?:y|yes)$/.test(answer)) return true;
    if (/^(?:n|no)$/.test(answer)) return false;
  }
}

export const INTERRUPTED = 'interrupted: nothing was changed';

/**
 * Asks on a terminal. Each question opens and closes it, so that Ctrl-C works as usual in between. `interrupted`: the message
 * when a question is interrupted.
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
    try {
      const answer = rejectOnClose(readline, signal, interrupted);
      const pendingAnswer = readline.question(`${text} `, { signal });
      // The question is on the screen, and the answer follows.
      muted = !echo;
      return (await Promise.race([pendingAnswer, answer])).trim();
    } catch (error) {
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
        answer = (await question('Please type yes or no:', true)).toLowerCase();
      return answer === 'yes';
    },
  };
}

/** Asks through the invocation's own asker, or else at this process's terminal; null: there is neither. */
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

/** Rejects when nobody can answer any more. */
function rejectOnClose(readline: Interface, signal: AbortSignal, interrupted: string): Promise<never> {
  return new Promise((_, reject) => {
    readline.once('SIGINT', () => reject(new InterruptedError(interrupted)));
    readline.once('close', () => {
      if (!signal.aborted)
        reject(new FailedError(`the input ended before all questions were answered; ${interrupted}`));
    });
  });
}
