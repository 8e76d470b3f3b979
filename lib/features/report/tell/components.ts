/** Small parts of the page. Pure. */

import { formatStamp } from '../../../util/units.ts';
import { html, type Html } from './html.ts';

/** A time in the time zone of the host that writes the page, to the minute. `at`: epoch ms. */
export function time(at: number): Html {
  return html`<time datetime="${new Date(at).toISOString()}">${formatStamp(at).slice(0, -3)}</time>`;
}

/** The meaning of a color. The text always conveys it too. */
export type Severity = 'ok' | 'warn' | 'bad' | 'mute';

export function badge(kind: Severity, text: string): Html {
  return html`<span class="badge ${kind}">${text}</span>`;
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
