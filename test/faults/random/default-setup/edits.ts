/** The owner's edits of the inventory. The story calls each guest by its hostname, whatever the name of its entry. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Stage } from '../../../support/harness/stage.ts';
import { NAMES } from './setups.ts';

export interface Edit {
  /** The key in `EDITS` of what is done to `guest` before an episode. */
  readonly before: string;
  readonly guest: string;
  /** When the episode's own guest is renamed; null: never. */
  readonly renameAfterTicks: number | null;
}

type Play = (editor: InventoryEditor, guest: string, poll: () => Promise<void>) => Promise<void> | void;

export const EDITS: Readonly<Record<string, Play>> = {
  'entry renamed': (editor, guest) => editor.rename(guest),
  'names swapped': (editor, guest, poll) => {
    const [own, other] = [editor.nameOf(guest), editor.nameOf(neighborOf(guest))];
    editor.rename(guest);
    editor.rename(neighborOf(guest), own);
    editor.rename(guest, other);
    return poll();
  },
  'old name reused': (editor, guest, poll) => {
    const own = editor.nameOf(guest);
    editor.rename(guest);
    editor.rename(neighborOf(guest), own);
    return poll();
  },
  'priority changed': (editor, guest) =>
    editor.change(guest, (entry) => {
      const priority = Number(/priority: (\d+)/.exec(entry)?.[1] ?? 0) + 1;
      return `${entry.replace(/^ +priority:.*\n/m, '')}    priority: ${priority}\n`;
    }),
  'mode off for a minute': async (editor, guest, poll) => {
    editor.change(guest, (entry) => `${entry}    mode: 'off'\n`);
    await poll();
    editor.change(guest, (entry) => entry.replace("    mode: 'off'\n", ''));
    await poll();
  },
};

function neighborOf(guest: string): string {
  return NAMES[(NAMES.indexOf(guest) + 1) % NAMES.length] ?? guest;
}

export class InventoryEditor {
  readonly #stage: Stage;
  /** By hostname. */
  readonly #names = new Map<string, string>();
  /** By every name that was ever given: the guest that had it last. */
  readonly #hostnames = new Map<string, string>();
  #later: { readonly guest: string; ticks: number } | null = null;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  nameOf(guest: string): string {
    return this.#names.get(guest) ?? guest;
  }

  presentName(name: string): string {
    return this.nameOf(this.withHostnames(name));
  }

  withHostnames(text: string): string {
    return text.replaceAll(/\w+/g, (word) => this.#hostnames.get(word) ?? word);
  }

  rename(guest: string, to = `app${this.#hostnames.size}`): void {
    this.change(guest, (entry) => entry.replace(this.nameOf(guest), to));
    this.#stage.note('then', `the entry ${this.nameOf(guest)} is renamed to ${to}`);
    this.#names.set(guest, to);
    this.#hostnames.set(to, guest);
  }

  renameLater(guest: string, ticks: number | null): void {
    this.#later = ticks === null ? null : { guest, ticks };
  }

  tick(): void {
    if (this.#later !== null && (this.#later.ticks -= 1) === -1) this.rename(this.#later.guest);
  }

  /** Works on the text, which may be invalid at the time. */
  change(guest: string, edit: (entry: string) => string): void {
    const dir = join(this.#stage.folder, 'inventory');
    const entry = new RegExp(`^ {2}${this.nameOf(guest)}:.*\\n( {4}.*\\n)+`, 'm');
    const edits = readdirSync(dir)
      .filter((name) => name.endsWith('.yaml'))
      .map((name) => ({ path: join(dir, name), text: readFileSync(join(dir, name), 'utf8') }));
    const file = edits.find(({ text }) => text.replace(entry, edit) !== text);
    assert.ok(file !== undefined, `the edit does not change the entry of ${guest}`);
    writeFileSync(file.path, file.text.replace(entry, edit));
  }
}
