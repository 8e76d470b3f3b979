/**
 * The last line of defence for "no secret leaves": every secret that is read is registered here, and every text that
 * leaves the program (output, logs, state, reports, errors) goes through `redact`.
 */

import { unescape } from 'node:querystring';
import { mapAdvice, type Advice } from './advice.ts';

const MASK = '***';
/** Shorter values would mask ordinary words. readSecret accepts them, but they are not searched for. */
const MIN_SECRET_LENGTH = 4;
const secrets = new Set<string>();
const forms = new Set<string>();
const urlParts = new Set<string>();
let ordered: readonly string[] = [];

/** Remembers a secret's value for the rest of the process, with its URL-encoded and base64 forms. */
export function registerSecret(value: string): void {
  if (value.length < MIN_SECRET_LENGTH || secrets.has(value)) return;
  secrets.add(value);
  forms.add(value);
  for (const part of partsOfUrl(value)) urlParts.add(part);
  forms.add(encodeURIComponent(Buffer.from(value, 'utf8').toString('utf8')));
  forms.add(new URLSearchParams({ v: value }).toString().slice('v='.length));
  forms.add(JSON.stringify(value).slice(1, -1));
  for (const form of base64Forms(Buffer.from(value, 'utf8'))) forms.add(form);
  // Longest first: a form that contains another one must be replaced as a whole.
  ordered = [...forms]
    .filter((form) => form.length >= MIN_SECRET_LENGTH)
    .toSorted((a, b) => b.length - a.length);
}

/** For a process that simulates many others in turn, where each secret would slow down all later ones. */
export function forgetSecrets(): void {
  secrets.clear();
  forms.clear();
  urlParts.clear();
  ordered = [];
}

/**
 * Base64 of the bytes at each of the three alignments they can have inside a longer text (as in `user:password`),
 * without the characters that depend on the neighbours; in both alphabets.
 */
function base64Forms(bytes: Buffer): string[] {
  const whole = bytes.toString('base64');
  const inner = [0, 1, 2].map((shift) => {
    const text = Buffer.concat([Buffer.alloc(shift), bytes])
      .toString('base64')
      .replace(/=+$/, '');
    const bits = (shift + bytes.length) * 8;
    return text.slice(Math.ceil((shift * 8) / 6), Math.floor(bits / 6));
  });
  // Fragments of fewer than 6 characters would hit ordinary text.
  const all = [whole, ...inner.filter((text) => text.length >= 6)];
  return all.flatMap((text) => [text, text.replaceAll('+', '-').replaceAll('/', '_')]);
}

/** The text with every registered secret, in any of its forms, replaced by `***`. */
export function redact(text: string): string {
  let clean = text;
  // Most texts are short, and a search is several times faster than a replacement.
  for (const form of ordered)
    if (form.length <= clean.length && clean.includes(form)) clean = clean.replaceAll(form, MASK);
  return clean;
}

/** The segments and the words of a URL, without its host. A word stays the same however a server escapes the URL. */
function partsOfUrl(value: string): string[] {
  if (!/^\s*https?:/i.test(value) || !URL.canParse(value)) return [];
  const { username, password, pathname, search } = new URL(value);
  const written = [username, password, pathname, search].join('/');
  return [written, unescape(written)]
    .flatMap((text) => [...text.split(/[/?&=]/), ...text.split(/[^\p{L}\p{N}]/u)])
    .filter((part) => part.length >= MIN_SECRET_LENGTH);
}

/**
 * Also masks each part of a secret URL, which an error page may repeat. That is only for replies, because a part may be
 * an ordinary word, or the name of a guest.
 */
export function redactReply(text: string): string {
  let clean = redact(text);
  for (const part of [...urlParts].toSorted((a, b) => b.length - a.length))
    clean = clean.replaceAll(part, MASK);
  return clean;
}

/** No step contains a secret. The words may quote an error. */
export function redactAdvice(given: Advice): Advice {
  return mapAdvice(given, { words: redact });
}
