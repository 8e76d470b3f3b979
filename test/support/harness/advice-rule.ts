/** Invariant 9, checked on a log: advice can be followed as printed, and leads somewhere. */

import type { Commands } from '../../../lib/cli/command.ts';
import { main } from '../../../lib/cli/main.ts';
import { systemRuntime } from '../../../lib/cli/system-runtime.ts';
import { COMMANDS } from '../../../scripts/commands.ts';

/** The real flags, with commands that do nothing. */
const PARSERS: Commands = Object.fromEntries(
  Object.entries(COMMANDS).map(([name, entry]): [string, Commands[string]] => [
    name,
    {
      ...entry,
      load: async () => {
        const { register } = await entry.load();
        return { register: (y, help, invocation) => register(y, help, invocation, () => Promise.resolve()) };
      },
    },
  ]),
);

const parsed = new Set<string>();

export function wordsOf(line: string): string[] {
  return [...line.matchAll(/'([^']*)'|\S+/g)].map(([word, quoted]) => quoted ?? word);
}

/** Commands in backticks, and those that `doctor` prints on a line of their own. */
function commandsIn(text: string): string[] {
  return [...text.matchAll(/`(?:sudo )?(proxwarden [^`]+)`|^ +(?:[$→] )?(proxwarden [^`\n]+)$/gm)]
    .flatMap(([, quoted, alone]) => (quoted ?? alone ?? '').split(/ (?:&&|[|>#]) /))
    .filter((line) => line.startsWith('proxwarden '));
}

async function unparsable(text: string): Promise<string[]> {
  const faults: string[] = [];
  for (const line of new Set(commandsIn(text))) {
    if (parsed.has(line)) continue;
    const err = (why: string): void => void faults.push(`\`${line}\` does not parse: ${why}`);
    const code = await main(wordsOf(line).slice(1), PARSERS, {
      runtime: systemRuntime({}),
      io: { out: () => undefined, err, tty: false, columns: 1000 },
      signal: new AbortController().signal,
      cwd: '/',
    });
    if (code === 0) parsed.add(line);
  }
  return faults;
}

/** Steps that change nothing for the next attempt. */
const NO_REMEDY =
  /check the network cable of \S+|if it is connected|make sure that \S+ is powered off|if \S+ is still down( in 5 min)?|\b(then|run|or|again)\b/g;

/** Whether the advice has nothing but the refused command, with all or some of its arguments. */
function isCircular(advice: string, refused: string): boolean {
  const argumentsOf = (line: string): string[] => wordsOf(line).map((word) => word.replace(/^[\w-]+\//, ''));
  const given = argumentsOf(refused);
  // Without one of these flags, it is another request.
  const essential = given.filter((word) => /^--(dry-run|plan|planned|resume|backup|to)$/.test(word));
  const rest = advice.replaceAll(/`(proxwarden [^`]+)`/g, (whole, line: string) => {
    const words = argumentsOf(line);
    return words.every((word) => given.includes(word)) && essential.every((word) => words.includes(word))
      ? ''
      : whole;
  });
  return rest !== advice && !/\w/.test(rest.replaceAll(NO_REMEDY, ''));
}

function repeatedSteps(hints: readonly string[]): string[] {
  const steps = hints.flatMap((hint) => hint.replace(/^→ /, '').split(/; |\. (?:Also, )?/));
  return steps.filter((step, index) => steps.indexOf(step) < index);
}

/** The nodes on which the text advises a command now. `its node` is that of the command's vmid. */
export function nodesAdvised(text: string, nodeOf: ReadonlyMap<string, string>): string[] {
  const [now = ''] = text.split(/\b(?:[Pp]ower on|(?:[Ww]hen|[Oo]nce) \S+ is back|back online)\b/);
  return [
    ...now.matchAll(
      /(?:\b[Oo]n (pve\d), run )?`(?:[a-z][\w-]+ \D*?(\d{3,})\b)?[^`]*`(?: on (pve\d|its node))?/g,
    ),
  ].flatMap(
    ([, before, vmid = '', after]) => (after === 'its node' ? nodeOf.get(vmid) : (after ?? before)) ?? [],
  );
}

/** These refer to the other host of a mutual pair before any request, so they cannot know that it is off. */
const READS_NO_CLUSTER = /^proxwarden (pause|unpause|maintenance|fence off)\b/;

/** `messages`: notifications whose text is not in the log. */
export async function adviceViolations(log: string, messages: readonly string[] = []): Promise<string[]> {
  const faults = await unparsable([log, ...messages].join('\n'));
  const off = new Set<string>();
  const nodeOf = new Map<string, string>();
  /** By host. A node that fails during a command may be unknown to it. */
  const running = new Map<string, { line: string; off: string[]; hints: string[] }>();
  let followsHint = false;
  for (const entry of log.split(/\n(?=\S)/)) {
    const [, host = '', source, text = ''] = /^\S+ +(?:(\w+):)?(\S+) +(.*)/s.exec(entry.trim()) ?? [];
    const [, node, power] = /^node (\S+): power (lost|on)/.exec(text) ?? [];
    if (node !== undefined) off[power === 'on' ? 'delete' : 'add'](node);
    for (const [, vmid = '', on = ''] of text.matchAll(/(?:CT|VM) (\d+) on (pve\d)/g)) nodeOf.set(vmid, on);
    if (source === '$') running.set(host, { line: text, off: [...off], hints: [] });
    const command = running.get(host);
    if (command === undefined) continue;
    for (const line of READS_NO_CLUSTER.test(command.line) ? [] : text.split('\n'))
      for (const on of nodesAdvised(line, nodeOf))
        if (off.has(on) && command.off.includes(on)) faults.push(`${on} is off, but the advice is: ${line}`);
    // The hints of one refusal follow each other.
    if (text.startsWith('→')) command.hints = [...(followsHint ? command.hints : []), text];
    followsHint = text.startsWith('→');
    if (source !== 'exit') continue;
    const hint = command.hints.join(' ');
    if (/^[24]$/.test(text) && isCircular(hint, command.line))
      faults.push(`\`${command.line}\` advises only itself ${hint}`);
    for (const step of repeatedSteps(command.hints))
      faults.push(`\`${command.line}\` advises twice: ${step}`);
  }
  return [...new Set(faults)].map((fault) => `9: ${fault}`);
}
