/** Small parts for the tables of the page. Pure. */
import { formatStamp } from '../../../util/units.ts';
import { html, type Html, type Value } from './html.ts';

/** A time by the clock of the machine that writes the page, to the minute. `at`: epoch ms. */
export function time(at: number): Html {
  return html`<time datetime="${new Date(at).toISOString()}">${formatStamp(at).slice(0, -3)}</time>`;
}

/** The meaning of a colour. The text always says the same. */
export type Severity = 'ok' | 'warn' | 'bad' | 'mute';

export function badge(kind: Severity, text: string): Html {
  return html`<span class="badge ${kind}">${text}</span>`;
}

interface Cards {
  /** A class for the special look of this table. */
  readonly kind?: string;
  readonly caption: string;
  /** The caption is only for people who use a screen reader. */
  readonly unseen?: boolean;
  /** The headings of the columns, and the classes of their cells. */
  readonly columns: Readonly<Record<string, string>>;
}

/**
 * A table that is laid out as cards on a phone. There browsers forget that it is a table, unless its parts say so. The first
 * cell of a row names it.
 */
export function cards(
  { kind = '', caption, unseen = false, columns }: Cards,
  rows: readonly (readonly Value[])[],
): Html {
  const [, ...others] = Object.entries(columns);
  return html`<table class="cards ${kind}" role="table">
    <caption class="${unseen ? 'hidden' : ''}">
      ${caption}
    </caption>
    <thead role="rowgroup">
      <tr role="row">
        ${Object.keys(columns).map((column) => html`<th role="columnheader" scope="col">${column}</th>`)}
      </tr>
    </thead>
    <tbody role="rowgroup">
      ${rows.map(
        ([name = null, ...cells]) =>
          html` <tr role="row">
            <th role="rowheader" scope="row">${name}</th>
            ${others.map(([column, looks], index) => html`<td role="cell" data-label="${column}" class="${looks}">${cells[index] ?? null}</td>`)}
          </tr>`,
      )}
    </tbody>
  </table>`;
}

/** A command of this length fits on a line of a phone. A longer one may be broken, also before a `--`. */
const LINE = 36;

/** A sentence with its commands marked as such. In a log they are in backticks. */
export function prose(text: string): Html {
  const parts = text.split('`');
  // A backtick without a partner belongs to somebody's name for something.
  if (parts.length % 2 === 0) return html`${text}`;
  return html`<span
    >${parts.map((part, index) => (index % 2 === 0 ? part : html`<code class="${part.length > LINE ? '' : 'whole'}">${part}</code>`))}</span
  >`;
}
