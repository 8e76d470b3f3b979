/** Shell completion. The shell calls `proxwarden completion words -- WORDS` (commands/completion.ts). */

import { flagsInHelp } from './usage-errors.ts';

interface CompleteInput {
  /** The words after `proxwarden`; the last one is being typed, and may be empty. */
  readonly words: readonly string[];
  readonly commands: Readonly<Record<string, { readonly usage: string }>>;
  readonly helpOf: (command: string) => Promise<string>;
  /** The names in the inventory. These functions reject when it can't be read. */
  readonly containers: () => Promise<readonly string[]>;
  readonly nodes: () => Promise<readonly string[]>;
}

/** Flags that take a node. */
const NODE_FLAGS = ['--node', '--to', '--on'];

/** Every matching word, in the order of the help. */
export async function completions({
  words,
  commands,
  helpOf,
  containers,
  nodes,
}: CompleteInput): Promise<readonly string[]> {
  const typed = words.at(-1) ?? '';
  const command = words.slice(0, -1).find((word) => Object.hasOwn(commands, word));
  const matching = (list: readonly string[]): string[] => list.filter((word) => word.startsWith(typed));
  if (command === undefined) return matching(['help', ...Object.keys(commands)]);
  if (NODE_FLAGS.includes(words.at(-2) ?? '')) return matching([...(await nodes())]);
  const help = await helpOf(command);
  if (typed.startsWith('-')) return matching(flagsInHelp(help));
  const usage = commands[command]?.usage ?? '';
  const position = words.slice(words.indexOf(command) + 1).filter((word) => !word.startsWith('-')).length;
  const choices = position === 1 ? choicesOf(help) : [];
  return matching([...choices, ...(/[<[]names?\b/.test(usage) ? await containers() : [])]);
}

/** The choices for the first word after a command, if it has only a few. */
function choicesOf(help: string): string[] {
  const [, list = ''] = /^ {2}(?:action|shell) .*\[choices: ([^\]]*)\]/m.exec(help) ?? [];
  return [...list.matchAll(/"([^"]+)"/g)].map(([, word = '']) => word);
}
