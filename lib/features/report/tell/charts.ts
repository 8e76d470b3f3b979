/** Draws small bar and line charts without text, each with an equivalent accessible label. Pure. */

import { html, type Html } from './html.ts';

const HEIGHT = 24;
/** The width of a bar with its gap, and without it. */
const [PLACE, WIDTH] = [4, 3];

/** Bars differ in height as well as color: a worse one is taller. */
const KINDS = { none: 3, ok: 14, some: 19, bad: HEIGHT } as const;
type Kind = keyof typeof KINDS;

/**
 * Draws a bar for each share (0 to 1; null: unknown), the newest on the right. Shares of at least `serious` count as
 * minor problems. There is one path per color, because a page may have thousands of bars.
 */
export function bars(shares: readonly (number | null)[], serious: number, label: string): Html {
  const paths: Record<Kind, string> = { none: '', ok: '', some: '', bad: '' };
  for (const [index, share] of shares.entries()) {
    const kind = share === null ? 'none' : share === 1 ? 'ok' : share >= serious ? 'some' : 'bad';
    paths[kind] += `M${PLACE * index + WIDTH / 2} ${HEIGHT}v-${KINDS[kind]}`;
  }
  return html`<svg
    class="bars"
    role="img"
    aria-label="${label}"
    viewBox="0 0 ${PLACE * shares.length - (PLACE - WIDTH)} ${HEIGHT}"
    preserveAspectRatio="none"
  >
    ${Object.entries(paths).map(([kind, path]) => (path === '' ? null : html`<path class="${kind}" d="${path}" />`))}
  </svg>`;
}

/** Draws a curve from zero to the highest value, the newest on the right; it has gaps where nothing is known (null). */
export function curve(values: readonly (number | null)[], label: string): Html {
  const most = Math.max(...values.map((value) => value ?? 0));
  const points = values.map((value, index) =>
    value === null
      ? ''
      : `${(values[index - 1] ?? null) === null ? 'M' : 'L'}${PLACE * index + WIDTH / 2} ${(HEIGHT - 1 - (value / most) * (HEIGHT - 2)).toFixed(1)}h0`,
  );
  return html`<svg
    class="curve"
    role="img"
    aria-label="${label}"
    viewBox="0 0 ${PLACE * values.length - (PLACE - WIDTH)} ${HEIGHT}"
    preserveAspectRatio="none"
  >
    <path d="${points.join('')}" vector-effect="non-scaling-stroke" />
  </svg>`;
}
