/** Writes safe HTML: every value in a template is escaped, unless it is HTML of this kind itself. */

import { redact } from '../../../util/redact.ts';
import { printable } from '../../../util/text.ts';

export class Html {
  readonly text: string;
  constructor(text: string) {
    this.text = text;
  }
}

export type Value = Html | string | number | null | readonly Value[];

/** Caches each template's static text without its indentation, because a template serves thousands of rows. */
const plain = new WeakMap<TemplateStringsArray, readonly string[]>();

function plainOf(parts: TemplateStringsArray): readonly string[] {
  let known = plain.get(parts);
  if (known === undefined) plain.set(parts, (known = parts.map((part) => part.replaceAll(/\n\s*/g, '\n'))));
  return known;
}

/** Usage: html`<p title="${words}">${words}</p>`. Attributes must be in double quotes. Null writes nothing. */
export function html(parts: TemplateStringsArray, ...values: readonly Value[]): Html {
  return new Html(
    plainOf(parts).reduce((text, part, index) => text + textOf(values[index - 1] ?? null) + part),
  );
}

const ENTITIES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#39;',
};

function textOf(value: Value): string {
  if (value === null) return '';
  if (value instanceof Html) return value.text;
  if (typeof value === 'object') return value.map(textOf).join('');
  return printable(redact(String(value))).replaceAll(/[&<>"']/g, (found) => ENTITIES[found] ?? '');
}
