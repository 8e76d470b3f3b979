/**
 * Reads the remedies back from advice, which all releases store as sentences. The result is only output: no decision
 * depends on it. Pure.
 */

import type { Remedy } from '../model/items.ts';

const NODE = String.raw`(?!(?:its?|the|a|an|and|that|this|while|with)\b(?!-))[a-z\d][a-z\d-]*`;
const STEP = new RegExp(
  [
    String.raw`\x60(?<command>[a-z][\w-]* [^\x60]+)\x60(?: on (?<host>${NODE}))?`,
    String.raw`\b(?:unplug|power off|pull the power cord of) (?<node>${NODE})`,
    String.raw`(?<risk>set failover\.returnRisk: accepted)`,
  ].join('|'),
  'gi',
);
const IF_FAILED = /\bif \S+ has failed\b/i;

const COMMANDS: readonly (readonly [RegExp, Remedy['kind']])[] = [
  [/^proxwarden (?:failover --node|fence confirm) (?:\S+\/)?(\S+)/, 'confirm-off'],
  [/^proxwarden fence off (?:\S+\/)?(\S+)/, 'power-off'],
  [/^proxwarden fence disarm\b/, 'disarm'],
  [/^pvecm expected 1$/, 'lower-votes'],
];

/** The steps in `advice`, in order. Advice that is neither dangerous nor a command is left out. */
export function remediesIn(advice: string): Remedy[] {
  return advice.split('\n').flatMap((line) =>
    [...line.matchAll(STEP)].map(({ groups = {}, index }): Remedy => {
      const { command = null, host = null, node = null } = groups;
      const step = { node, command, host, ifFailed: IF_FAILED.test(line.slice(0, index)) };
      if (command === null) return { kind: node === null ? 'accept-return-risk' : 'power-off', ...step };
      const [pattern, kind = 'run'] = COMMANDS.find(([known]) => known.test(command)) ?? [];
      return { kind, ...step, node: pattern?.exec(command)?.[1] ?? null };
    }),
  );
}
