/** The texts of a story that later runs look for: names of steps, and sentences in the cluster. A list has all of them. */

import { readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { parse } from 'yaml';
import * as z from 'zod';
import type { LabStatus } from '../../../lib/lab/types.ts';
import { guestPath } from '../../../lib/pve/calls.ts';
import type { Stage } from './stage.ts';
import type { StagedLab } from './staged-lab.ts';

export const LIST = join('test', 'integration', 'state', 'read-back', 'written.yaml');
const Listed = z.record(z.string(), z.string());

const JOURNALS = ['operations', 'drills', 'rehearsals', 'standbys'];
const Journal = z.looseObject({
  kind: z.string(),
  steps: z.array(z.looseObject({ name: z.string(), note: z.string() })),
});
const Config = z.object({ data: z.looseObject({ description: z.string().optional() }) });
const Entries = z.object({ data: z.array(z.looseObject({ comment: z.string().optional() })) });

/** `failover: restore #2`, `warning of backup copy`, `notes: superseded by …`, `HA: ProxWarden guard, …`; without duplicates. */
export async function writtenBy(stage: Stage): Promise<string[]> {
  const found = new Set<string>();
  for (const entry of readdirSync(stage.folder, { recursive: true, withFileTypes: true })) {
    const folder = entry.parentPath;
    const isJournal = JOURNALS.includes(basename(folder)) && /^op-.*\.json$/.test(entry.name);
    // Journals on a cluster's file system are packed.
    if (!isJournal || !basename(dirname(folder)).startsWith('state-')) continue;
    const { kind, steps } = Journal.parse(JSON.parse(readFileSync(join(folder, entry.name), 'utf8')));
    for (const { name, note } of steps) {
      found.add(`${kind}: ${name}`);
      if (note.startsWith('warning:')) found.add(`warning of ${name}`);
    }
  }
  for (const lab of stage.labs.all)
    for (const text of await stage.run(sentencesIn(lab, lab.status()))) found.add(text);
  return [...found];
}

async function sentencesIn(lab: StagedLab, { nodes, containers }: LabStatus): Promise<string[]> {
  const found: string[] = [];
  const read = async <T>(path: string, schema: z.ZodType<T>): Promise<T | null> => {
    try {
      return schema.parse(JSON.parse(await lab.admin('GET', path, [])));
    } catch {
      // At the end of some stories, no node responds.
      return null;
    }
  };
  for (const guest of containers) {
    const { node } = guest;
    if (nodes.find(({ name }) => name === node)?.api !== true) continue;
    const config = await read(guestPath(node, guest, 'config'), Config);
    const notes = config?.data.description ?? '';
    for (const [, text = ''] of notes.matchAll(/^ProxWarden: (.*)$/gm)) found.push(`notes: ${text}`);
  }
  const entries = await read('/cluster/ha/resources', Entries);
  for (const { comment = '' } of entries?.data ?? [])
    if (comment.startsWith('ProxWarden')) found.push(`HA: ${comment}`);
  return found;
}

export function readList(): [pattern: string, by: string][] {
  return Object.entries(Listed.parse(parse(readFileSync(LIST, 'utf8'))));
}

/**
 * Compares the texts of a scenario with the list: returns those that the list doesn't have, and those of this scenario that are
 * no longer written.
 */
export function compare(scenario: string, written: readonly string[]): { fresh: string[]; gone: string[] } {
  const listed = readList();
  const fits = (pattern: string, text: string): boolean =>
    new RegExp(`^${pattern.replaceAll(/[\\^$.+?()[\]{}|]/g, '\\$&').replaceAll('*', '.+')}$`).test(text);
  return {
    fresh: written.filter((text) => !listed.some(([pattern]) => fits(pattern, text))),
    gone: listed.flatMap(([pattern, by]) =>
      by === scenario && !written.some((text) => fits(pattern, text)) ? [pattern] : [],
    ),
  };
}

/** A new line for the list. Every name, id and number may be different next time. */
export function lineOf(scenario: string, text: string): string {
  const pattern = text.replaceAll(/op-\d+T\d+-[0-9a-f]+|\d+/g, '*');
  return `'${pattern.replaceAll("'", "''")}': ${scenario}\n`;
}
