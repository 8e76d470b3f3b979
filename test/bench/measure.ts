/** One result of a benchmark, usually ProxWarden's figure divided by a reference from the same run. */
export interface Measure {
  /** The row's label: `power cut: downtime`. */
  readonly what: string;
  /** The reference and its figure: `a script: 98 ms`. */
  readonly against: string;
  /** ProxWarden's figure, formatted: `126 ms`. */
  readonly ours: string;
  /** The value that is compared with the goal, usually a ratio. */
  readonly value: number;
  /** The highest value that meets the goal; null: the figure is only reported. */
  readonly goal: number | null;
  /** The unit of value and goal. */
  readonly unit: '×' | '%' | 'ms' | 'MB' | 'MiB' | 'GiB' | 'min' | 'tasks';
  /** Why the goal is out of reach, if it is known to be. Shown only if the goal is missed. */
  readonly excuse?: string | undefined;
  /** A higher value is a regression, and fails the run. Default: a quarter above the goal. */
  readonly limit?: number;
}

/** The flags of the installed service, with the `interval` that `init` writes. */
export const SERVICE_FLAGS = '--detach --for 55s --every 10s';

export interface BenchOptions {
  /** Uses small sizes to check that the benchmark works; the results don't count. */
  readonly quick: boolean;
}

export type Bench = (options: BenchOptions) => Promise<readonly Measure[]>;

export function isMet({ value, goal }: Measure): boolean {
  return goal === null || value <= goal;
}

/** Infinity: the figure is only reported. A goal of zero, as for safety, allows nothing. */
export function limitOf({ limit, goal }: Measure): number {
  return limit ?? 1.25 * (goal ?? Infinity);
}

/** The median of several runs, which a brief load spike does not affect. */
export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const [low = NaN, high = NaN] = [sorted[(sorted.length - 1) >> 1], sorted[sorted.length >> 1]];
  return (low + high) / 2;
}

/** `126 ms`, `4.2 s`. */
export function ms(value: number): string {
  if (value >= 10_000) return `${(value / 1000).toFixed(1)} s`;
  return value >= 1000 ? `${(value / 1000).toFixed(2)} s` : `${value.toFixed(value < 10 ? 1 : 0)} ms`;
}

export function ratio(
  what: string,
  oursMs: number,
  [reference, referenceMs]: [string, number],
  goal: number | null,
): Measure {
  return {
    what,
    ours: ms(oursMs),
    against: `${reference}: ${ms(referenceMs)}`,
    value: oursMs / referenceMs,
    goal,
    unit: '×',
  };
}
