/** Small parts for the tables of the page. Pure. */

import { formatStamp } from '../../../util/units.ts';
import { html, type Html, type Value } from './html.ts';

/** A time in the time zone of the host that writes the page, to the minute. `at`: epoch ms. */
export function time(at: number): Html {
  return html`<time datetime="${new Date(at).toISOString()}">${formatStamp(at).slice(0, -3)}</time>`;
}

/** The meaning of a color. The text always conveys it too. */
export type Severity = 'ok' | 'warn' | 'bad' | 'mute';

export function badge(kind: Severity, text: string): Html {
  return html`<span class="badge ${kind}">${text}</span>`;
}

interface Cards {
  /** A CSS class for this table. */
  readonly kind?: string;
  readonly caption: string;
  /** The caption is only for screen readers. */
  readonly unseen?: boolean;
  /** The headings of the columns, and the classes of their cells. */
  readonly columns: Readonly<Record<string, string>>;
}

/**
 * A table that is laid out as cards on a phone. Browsers then drop its table semantics, hence the explicit ARIA roles.
 * The first cell of a row is its header.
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

/** Renders a message, turning commands in backticks into `<code>`. */
export function prose(text: string): Html {
  const parts = text.split('`');
  // An unpaired backtick is part of a name, not markup.
  if (parts.length % 2 === 0) return html`${text}`;
  return html`<span
    >${parts.map((part, index) => (index % 2 === 0 ? part : html`<code class="${part.length > LINE ? '' : 'whole'}">${part}</code>`))}</span
  >`;
}
