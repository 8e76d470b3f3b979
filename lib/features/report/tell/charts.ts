/** Draws bars and curves: small pictures without words, each with a label that says the same. Pure. */
import { html, type Html } from './html.ts';

const HEIGHT = 24;
/** The width of a bar with its gap, and without it. */
const [PLACE, WIDTH] = [4, 3];

/** Bars differ not only by colour: a worse one is higher. */
const KINDS = { none: 3, ok: 14, some: 19, bad: HEIGHT } as const;
type Kind = keyof typeof KINDS;

/**
 * Draws a bar for each share of a time (0 to 1; null: nothing is known), the newest on the right. Shares from `serious` on only
 * count as small trouble. There is one path for each colour, since a page may have thousands of bars.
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
