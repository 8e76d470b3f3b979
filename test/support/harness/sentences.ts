/**
 * Splits ProxWarden's output into sentences and the values in them. A value is recognized by its form, or because the world of
 * the story has that name. `db: restore: nas:backup/… restored on pve2` contains the sentence `{backup} restored on {node}`.
 */

import { parseAllDocuments } from 'yaml';
import * as z from 'zod';
import { stepLabel } from '../../../lib/model/step-names.ts';
import type { Scenario } from './scenario.ts';
import { readList } from './written.ts';

export interface Sentence {
  /** The sentence with a place for each value: `{node} is offline`. */
  readonly text: string;
  readonly values: readonly string[];
}

/** Splits a line into its sentences and the text between them, which together are the whole line. */
export type Reader = (line: string) => (Sentence | string)[];

const Named = z.looseObject({ name: z.string() });
const World = z.looseObject({
  containers: z.array(Named),
  others: z.record(z.string(), z.unknown()).optional(),
});
const Inventory = z.looseObject({ containers: z.record(z.string(), z.unknown()) });

/** The names of containers and other clusters in a scenario. */
export function namesOf({ files }: Scenario): { containers: string[]; clusters: string[] } {
  const documents = [...files].flatMap(([name, text]) =>
    name.endsWith('.yaml') && name !== 'steps.yaml' ? parseAllDocuments(text) : [],
  );
  const contents = documents.map((document): unknown => document.toJS());
  const worlds = contents.flatMap((content) => World.safeParse(content).data ?? []);
  const inventories = contents.flatMap((content) => Inventory.safeParse(content).data ?? []);
  return {
    containers: [
      ...worlds.flatMap(({ containers }) => containers.map(({ name }) => name)),
      ...inventories.flatMap(({ containers }) => Object.keys(containers)),
    ],
    clusters: worlds.flatMap(({ others = {} }) => Object.keys(others)),
  };
}

const AGE = String.raw`\d+(?:\.\d+)? (?:ms|s|min|h|d)\b`;
const ARCHIVE = String.raw`backup-of-\d+\([-+][\dhms]+\)`;
const listOf = (one: string): string => `(?:${one}(?:, | and |, then ))+${one}`;

/** The displayed names of steps. Some end with their subject or a number. */
function stepNames(): string {
  const names = readList().flatMap(([pattern]) => /^(?!notes|HA|warning)\w+: (.*)/.exec(pattern)?.[1] ?? []);
  const patterns = names.map((name) =>
    stepLabel(name)
      .replaceAll(/[()]/g, String.raw`\$&`)
      .replaceAll('*', String.raw`[\w/-]+`),
  );
  return `(?<=^|: |after )(?:${patterns.toSorted((a, b) => b.length - a.length).join('|')})(?=: | failed| \\d|$)`;
}

/** The places in sentences, each with a pattern for its values. If several match, the first counts. */
function looks({ containers, clusters }: ReturnType<typeof namesOf>): Readonly<Record<string, string>> {
  const node = String.raw`(?<![\w.-])(?:[\w-]+/)?pve\d+(?:-b)?(?![\w-])`;
  // "nothing is lost" and "the web interface" don't name containers.
  const container = String.raw`(?<![\w./-]|\b(?:is|the) )(?:${[...containers, 'Rehearsal'].join('|')})(?:-\d+)?(?![\w-]|\.\w)`;
  const guest = String.raw`\b(?:CT|VM) \d+\b(?: \([\w-]+\))?`;
  const copy = String.raw`\bpve\d+/\d+@\d+`;
  return {
    step: stepNames(),
    commands: listOf('`[^`]*`'),
    command: String.raw`\x60[^\x60]*\x60|(?<=^ *)\$ .*`,
    metric: String.raw`\bproxwarden_\w+(?:\{.*\})?`,
    url: String.raw`https?://[^\s,;()"]*[^\s,;()":.]`,
    backup: String.raw`(?:[\w-]+:backup/)?${ARCHIVE}|[\w-]+:backup/[^\s,;()"]*[^\s,;()":.]`,
    disk: String.raw`[\w-]+:\d+/vm-[\w.-]+\w`,
    task: String.raw`UPID:\S+\d`,
    operation: String.raw`\bop#\d+`,
    plan: String.raw`\bplan#\d+`,
    key: String.raw`(?:[\dA-F]{2}:){5,}[\dA-F]{2}`,
    copies: listOf(copy),
    copy,
    nodes: listOf(node),
    node,
    guests: listOf(guest),
    guest,
    containers: listOf(container),
    container,
    cluster: String.raw`(?<=\b(?:cluster|in) )home\b|\b(?:${[...clusters, 'attic'].join('|')})\b`,
    storage: String.raw`\b(?:nas|pbs)\b(?!:\S)`,
    fence: String.raw`\b(?:http|manual|all|ha-watchdog)(?= (?:reports|fence)\b)`,
    user: String.raw`[\w.-]+@[\w.-]+(?:![\w-]+)?|\banna\b`,
    file: String.raw`(?<![\w.])/(?:inventory|state-\w+|etc/pve/proxwarden)(?:/[^\s,;:)]+)*(?::\d+)*`,
    time: String.raw`\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d)?(?:\.\d+)?Z?)?|\b\d\d:\d\d(?::\d\d)?\b`,
    size: String.raw`\d+(?:\.\d+)? (?:[KMGT]i)?B\b`,
    age: `${AGE}(?: ${AGE})*`,
    address: String.raw`\b\d+\.\d+\.\d+\.\d+(?::\d+)?\b`,
    count: String.raw`\b\d+ of \d+\b`,
    entry: String.raw`\b(?:ct|vm):\d+|\bpw-guard-[\w-]+`,
    n: String.raw`(?<==)(?:true|false)\b|(?<![\w.-])#?\d+(?:[.,/]\d+)*(?!\w)`,
  };
}

const PLACE = /\{[a-z]+\}/g;

/** A sentence ends at punctuation, at the end of a column, and at brackets that contain more than values. */
const END =
  /(:(?= |$)|;(?= )|[.?!](?= |$)| — |→|\[[#-]+\]| {2,}|"|\|| \((?!(?:\{\w+\}(?:, )?)+\))|(?<!\((?:\{\w+\}(?:, )?)+)\))/;

/** Returns the reader for the scenario in this directory. */
export function readerOf(scenario: Scenario): Reader {
  const places = Object.entries(looks(namesOf(scenario)));
  const values = new RegExp(places.map(([, look]) => `(${look})`).join('|'), 'g');
  return (line) => {
    const found: string[] = [];
    const open = line.replaceAll(values, (value: string, ...groups: unknown[]) => {
      found.push(value);
      return `{${places[groups.findIndex((group) => group !== undefined)]?.[0]}}`;
    });
    return open.split(END).flatMap((piece) => {
      const [, before = '', text = '', after = ''] = /^([ ,]*)(.*?)([ ,]*)$/.exec(piece) ?? [];
      const own = found.splice(0, text.match(PLACE)?.length ?? 0);
      // A single word is a name: of a gate, a verdict, a column.
      const isSentence = (text.replaceAll(PLACE, '').match(/[A-Za-z][\w'’-]*/g) ?? []).length > 1;
      return [before, isSentence ? { text, values: own } : fill(text, own), after];
    });
  };
}

/** Fills a sentence with its values. */
export function fill(text: string, values: readonly string[]): string {
  const left = [...values];
  return text.replaceAll(PLACE, (place) => left.shift() ?? place);
}
