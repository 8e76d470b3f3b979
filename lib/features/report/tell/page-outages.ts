/** The page's timeline of outages. Pure. */

import { badge, prose, time } from './components.ts';
import { html, type Html } from './html.ts';
import type { Report } from './model.ts';
import { outageRows } from './outages.ts';

/** The outages of all guests, newest first. */
export function outageList({ containers, at }: Pick<Report, 'containers' | 'at'>): Html {
  const rows = outageRows(containers, at);
  if (rows.length === 0) return html`<p class="soft">No outages recorded.</p>`;
  return html`<ol class="timeline">
    ${rows.map(
      ({ container, since, lasted, lasts, cause, done }) =>
        html`<li class="${lasts ? 'bad' : ''}">
          ${time(since)}
          <h3>${container} ${badge(lasts ? 'bad' : 'mute', lasted)}</h3>
          <p class="small">${prose([cause ?? 'cause not recorded on this host', ...done].join(' · '))}</p>
        </li>`,
    )}
  </ol>`;
}
