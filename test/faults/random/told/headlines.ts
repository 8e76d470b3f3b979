/** Reads a notification's text as an owner does: its headlines, and the durations under them. It knows no `items`. */

import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../lib/util/units.ts';
import { REAL_GUESTS } from '../default-setup/setups.ts';
import type { Told } from './trace.ts';

/** The title, or a further event, with its lines. */
export interface Section {
  readonly headline: string;
  readonly lines: readonly string[];
  /** The earliest time of which it says that it speaks. */
  readonly since: number;
}

export interface Figure {
  readonly kind: keyof typeof FIGURES;
  readonly ms: number;
  /** With several guests, it is the largest of their values. */
  readonly guests: readonly string[];
}

const UNITS: Readonly<Record<string, number>> = { ms: 1, s: 1000, min: MINUTE_MS, h: HOUR_MS, d: DAY_MS };
const DURATION = String.raw`(?:up to |about |the last |of )*((?:[\d.]+ (?:ms|s|min|h|d)\b ?)+|no(?:ne)?\b)`;
const FIGURES = {
  downtime: /(?:Downtime:|[Dd]own for) /,
  age: /(?:Open |\()for /,
  loss: /(?:Data loss: |(?:The|lacks the) changes (?:since [^(]*\()?)/,
  'backup age': /loses (?:at most )?the changes since [^(]*\(/,
  'predicted loss': /(?:would lose|loses(?: the changes)?) /,
  'predicted wait': /moves to \S+ in /,
};
const ASKING = /^→ ((?:Resolved: |Fixed: )?[^:]*): (.*)/;
const ALSO = /^Also: (?:(\S+) )?(\d\d:\d\d) (.*)/;

function msOf(duration: string): number {
  return [...duration.matchAll(/([\d.]+) (\w+)/g)].reduce(
    (sum, [, amount, unit = '']) => sum + Number(amount) * (UNITS[unit] ?? NaN),
    0,
  );
}

export function guestsIn(text: string): string[] {
  return REAL_GUESTS.map(({ name }) => name).filter((name) => new RegExp(`\\b${name}\\b`).test(text));
}

export function delayOf({ text }: Told): number {
  return msOf(new RegExp(`delayed by ${DURATION}`).exec(text)?.[1] ?? '');
}

export function sectionsOf(told: Told): Section[] {
  const { at, text } = told;
  const since = at - delayOf(told);
  const [start = '', ...others] = text.split(/\n(?=Also: )/);
  const [title = '', ...body] = start.split('\n');
  // An event whose step is the first line stands there, with its own lines indented.
  const isFurther = Number(/\(\+(\d+)\)$/.exec(title)?.[1] ?? 0) > others.length;
  const [, asking, step = ''] = (isFurther ? ASKING.exec(body[0] ?? '') : null) ?? [];
  const end =
    asking === undefined ? 0 : body.findLastIndex((line, n) => n === 0 || line.startsWith('  ')) + 1;
  return [
    { headline: title, lines: body.slice(end), since },
    ...(asking === undefined ? [] : [{ headline: asking, lines: [step, ...body.slice(1, end)], since }]),
    ...others.map((part) => {
      const [first = '', ...lines] = part.split('\n');
      const [, day = new Date(at).toISOString().slice(0, 10), time, headline = first] =
        ALSO.exec(first) ?? [];
      return { headline, lines, since: Date.parse(`${day}T${time}Z`) };
    }),
  ];
}

/** `others`: the guests that are meant if neither the line nor its headline names them. */
export function figuresIn({ headline, lines }: Section, others: readonly string[]): Figure[] {
  const kinds = Object.keys(FIGURES).filter((key): key is Figure['kind'] => key in FIGURES);
  return lines
    .map((line) => line.replace(/Still to come[^.]*\./, ''))
    .flatMap((line) =>
      kinds.flatMap((kind) => {
        const match = new RegExp(FIGURES[kind].source + DURATION).exec(line);
        if (match === null) return [];
        const titled = /\d (more|guests)/.test(headline) ? [] : guestsIn(headline);
        const guests = [guestsIn(line.slice(0, match.index)), titled].find(({ length }) => length > 0);
        return { kind, ms: msOf(match[1] ?? ''), guests: guests ?? others };
      }),
    );
}
