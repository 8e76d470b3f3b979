/**
 * The phrasebook has each sentence of ProxWarden in the stories once, under a key. Recorded logs contain the keys with the
 * present values. So a new wording changes one line of the phrasebook and no log.
 */

import { fill, type Reader, type Sentence } from './sentences.ts';

/** `[backup-restored nas:backup/… | pve2]` */
const KEYED = /\[([a-z\d]+(?:-[a-z\d]+)*)(?: ((?:`[^`]*`|[^\]`])*))?\]/g;
const BETWEEN = ' | ';

/** The time and the speaker of a line, or the empty space below them. */
const HEAD = /^(?:([-+]\S+) +(\S+) *| +)/;
const SPEAKS = /^(?:[\w-]+:)?(?:err|out|mail)$/;

/** A run that prints one line and has nothing to do. */
const QUIET = /^(\S+ +)\$ {5}proxwarden check-and-failover\n\1out {3}(.*)\n\1exit {2}0$/gm;
const QUIET_SHORT = /^(\S+ +)quiet (.*)$/gm;

/** Words that are left out of keys. */
const FILLERS = new Set(
  'a age an and are as at be been by count for from had has have if in is it its n of on or s size so that the then time to was were which with'.split(
    ' ',
  ),
);

export class Phrasebook {
  readonly #texts = new Map<string, string>();
  readonly #keys = new Map<string, string>();

  /** `book`: each line has a key and its sentence; lines with # are comments. Throws if a key or a sentence appears twice. */
  constructor(book: string) {
    for (const line of book.split('\n').filter((one) => !/^(#|$)/.test(one))) {
      const [, key = '', text = ''] = /^(\S+) +(.*)$/.exec(line) ?? [];
      if (this.#texts.has(key) || this.#keys.has(text))
        throw new Error(`duplicate in the phrasebook: ${line}`);
      this.#set(key, text);
    }
  }

  #set(key: string, text: string): void {
    this.#texts.set(key, text);
    this.#keys.set(text, key);
  }

  keyOf(text: string): string | undefined {
    return this.#keys.get(text);
  }

  /** Adds a new sentence under its own key, or under that of `instead`, which is no longer used. */
  add(text: string, instead?: string): void {
    const key = this.#keys.get(instead ?? '');
    if (instead !== undefined) this.#keys.delete(instead);
    this.#set(key ?? this.#newKey(text), text);
  }

  /**
   * Makes a key from the first significant words, with more words if another sentence has that key. A place counts only at the
   * beginning of a sentence.
   */
  #newKey(text: string): string {
    const plain = text.replaceAll(/(?<!^)\{\w+\}|['’]/g, '').toLowerCase();
    const words = plain.match(/[a-z]+/g) ?? [];
    const telling = words.filter((word) => !FILLERS.has(word));
    for (const some of [telling, words])
      for (let length = Math.min(3, some.length); length <= some.length; length += 1) {
        const key = some.slice(0, length).join('-');
        if (key !== '' && !this.#texts.has(key)) return key;
      }
    let count = 2;
    while (this.#texts.has(`${words.join('-')}-${count}`)) count += 1;
    return `${words.join('-')}-${count}`;
  }

  /** Removes all sentences with other keys. */
  keep(keys: ReadonlySet<string>): void {
    for (const [key, text] of this.#texts) {
      if (keys.has(key)) continue;
      this.#texts.delete(key);
      this.#keys.delete(text);
    }
  }

  /** Sorted by key, so that a new wording stays in its place. */
  toString(): string {
    const lines = [...this.#texts].map(([key, text]) => `${key.padEnd(30)} ${text}\n`);
    return lines.toSorted().join('');
  }

  /** The recorded form of a log. Throws if a sentence is not in the book. */
  shorten(log: string, read: Reader): string {
    const short = (part: Sentence | string): string => {
      if (typeof part === 'string') return part;
      const key = this.#keys.get(part.text);
      if (key === undefined) throw new Error(`missing from the phrasebook: ${part.text}`);
      return `[${[key, part.values.join(BETWEEN)].filter(Boolean).join(' ')}]`;
    };
    return linesOf(log)
      .map(({ head, said, speaks }) => head + (speaks ? read(said).map(short).join('') : said))
      .join('\n')
      .replaceAll(QUIET, '$1quiet $2');
  }

  /** A recorded log with whole sentences. */
  expand(log: string): string {
    return log
      .replaceAll(QUIET_SHORT, '$1$     proxwarden check-and-failover\n$1out   $2\n$1exit  0')
      .replaceAll(KEYED, (all, key: string, values?: string) => {
        const text = this.#texts.get(key);
        return text === undefined ? all : fill(text, values?.split(BETWEEN) ?? []);
      });
  }
}

/** The keys in a recorded log. */
export function keysIn(log: string): string[] {
  return [...log.matchAll(KEYED)].map(([, key = '']) => key);
}

/** The sentences of a log by their places, for example the second one in the third line of `err` at +3m00s. */
export function sentencesIn(log: string, read: Reader): Map<string, string> {
  const found = new Map<string, string>();
  for (const { said, speaks, at } of linesOf(log))
    for (const [index, part] of speaks ? read(said).entries() : [])
      if (typeof part !== 'string') found.set(`${at} ${index}`, part.text);
  return found;
}

function linesOf(log: string): { head: string; said: string; speaks: boolean; at: string }[] {
  const counts = new Map<string, number>();
  let [time, who] = ['', ''];
  return log.split('\n').map((line) => {
    const [head = '', newTime = time, newWho = who] = HEAD.exec(line) ?? [];
    [time, who] = [newTime, newWho];
    const count = (counts.get(`${time} ${who}`) ?? 0) + 1;
    counts.set(`${time} ${who}`, count);
    return { head, said: line.slice(head.length), speaks: SPEAKS.test(who), at: `${time} ${who} ${count}` };
  });
}
