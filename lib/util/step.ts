/** The data of advice: words with steps between them. */

/** What a step costs if the advice is wrong. */
export const HARMS = [
  'none',
  'stop-guest',
  'accept-risk',
  'disarm',
  'second-copy',
  'lose-data',
  'lower-votes',
  'fail-over',
  'confirm-off',
  'power-off',
] as const;
export type Harm = (typeof HARMS)[number];

/** By name, in the order of the command line: the values of each option. */
export type Flags = Readonly<Record<string, readonly string[]>>;

export type Step = {
  readonly harm: Harm;
  /** For a step against a node (`cluster/node`) or a safeguard: that node, or the guest or cluster. */
  readonly subject?: string | undefined;
  /** The nodes on which to run it, and whether the step names them itself, after its command. */
  readonly runOn?: { readonly nodes: readonly string[]; readonly isShown: boolean } | undefined;
  /** Absent: it applies only after a check or another step, or is one of several choices. */
  readonly isUnconditional?: true | undefined;
  /** Its condition is that the operator finds the node failed. */
  readonly ifFailed?: true | undefined;
} & (
  | { readonly action: string; readonly names: readonly string[]; readonly flags: Flags }
  /** For a root shell. */
  | { readonly line: string }
  /** Words, such as to pull a power cord. */
  | { readonly byHand: string }
);

/** A plain string has no steps. */
export type Advice = string | { readonly textAndSteps: readonly (string | Step)[] };
