/** The page's table of outages. Pure. */

import { badge, cards, prose, time } from './components.ts';
import { html, type Html } from './html.ts';
import type { Report } from './model.ts';
import { outageRows, type OutageRow } from './outages.ts';

/** How many outages are visible at once; the others are collapsed. */
const SHOWN = 10;

/** The outages of all guests, newest first. */
export function outagesTable({ containers, at }: Pick<Report, 'containers' | 'at'>): Html {
  const rows = outageRows(containers, at);
  const older = rows.slice(SHOWN);
  if (rows.length === 0) return html`<p class="soft">No outages recorded.</p>`;
  return html`${table('Service outages, newest first', rows.slice(0, SHOWN))}
  ${
    older.length === 0
      ? null
      : html`<details>
          <summary>${older.length} older</summary>
          ${table('Older outages', older)}
        </details>`
  }`;
}

function table(caption: string, rows: readonly OutageRow[]): Html {
  return cards(
    {
      kind: 'outages',
      caption,
      columns: { Name: '', Since: '', Duration: '', Cause: '', 'Action taken': '' },
    },
    rows.map(({ container, since, lasted, lasts, cause, done }) => [
      container,
      time(since),
      lasts ? badge('bad', lasted) : lasted,
      prose(cause ?? 'not recorded on this host'),
      done.length === 0 ? 'none' : done.map((text) => html`<span class="line">${text}</span>`),
    ]),
  );
}
