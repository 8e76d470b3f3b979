/** The stories' recorded logs and their phrasebook, as files. */

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { allScenarios, logPath, SCENARIOS } from './names.ts';
import { keysIn, Phrasebook, sentencesIn } from './phrasebook.ts';
import { loadScenario } from './scenario.ts';
import { readerOf } from './sentences.ts';

export class Recordings {
  readonly #folder: string;
  readonly #book: Phrasebook;

  /** `folder`: the directory of all scenarios. */
  constructor(folder = SCENARIOS) {
    this.#folder = folder;
    this.#book = new Phrasebook(readFileSync(this.#bookPath, 'utf8'));
  }

  get #bookPath(): string {
    return join(this.#folder, 'phrases.txt');
  }

  #pathOf(story: string): string {
    return logPath(story, this.#folder);
  }

  /** The recorded log with keys; empty if the story was never recorded. */
  #shortLog(story: string): string {
    return existsSync(this.#pathOf(story)) ? readFileSync(this.#pathOf(story), 'utf8') : '';
  }

  /** The story's recorded log in whole sentences; empty if it was never recorded. */
  log(story: string): string {
    return this.#book.expand(this.#shortLog(story));
  }

  #sentences(story: string, log: string): Map<string, string> {
    return sentencesIn(log, readerOf(loadScenario(story, this.#folder)));
  }

  /** The sentences in `log` that the phrasebook doesn't have, each with the recorded sentence at the same place. */
  fresh(story: string, log: string): { text: string; instead: string | undefined }[] {
    const found = [...this.#sentences(story, log)].filter(([, text]) => this.#book.keyOf(text) === undefined);
    const before = found.length === 0 ? null : this.#sentences(story, this.log(story));
    return found.map(([at, text]) => ({ text, instead: before?.get(at) }));
  }

  /**
   * Writes the logs of the played stories, and the phrasebook. A new sentence gets the key of the one that was at its place, if
   * no scenario uses that any more. `play` plays another story that has it.
   */
  async record(logs: ReadonlyMap<string, string>, play: (story: string) => Promise<string>): Promise<void> {
    const stories = allScenarios(this.#folder);
    const said = new Set([...logs].flatMap(([story, log]) => [...this.#sentences(story, log).values()]));
    const asked = new Set<string>();
    const isGone = async (text: string): Promise<boolean> => {
      const key = this.#book.keyOf(text) ?? '';
      const others = stories.filter((name) => !logs.has(name) && keysIn(this.#shortLog(name)).includes(key));
      const [other] = others;
      if (!said.has(text) && other !== undefined && !others.some((name) => asked.has(name))) {
        asked.add(other);
        for (const one of this.#sentences(other, await play(other)).values()) said.add(one);
      }
      return !said.has(text);
    };
    const fresh = [...logs].flatMap(([story, log]) => this.fresh(story, log));
    for (const { text, instead } of fresh)
      if (this.#book.keyOf(text) === undefined)
        this.#book.add(text, instead !== undefined && (await isGone(instead)) ? instead : undefined);
    for (const [story, log] of logs)
      writeFileSync(
        this.#pathOf(story),
        this.#book.shorten(log, readerOf(loadScenario(story, this.#folder))),
      );
    this.#book.keep(new Set(stories.flatMap((story) => keysIn(this.#shortLog(story)))));
    const [intro = ''] = /^(#.*\n)*/.exec(readFileSync(this.#bookPath, 'utf8')) ?? [];
    writeFileSync(this.#bookPath, `${intro}${this.#book.toString()}`);
  }
}
