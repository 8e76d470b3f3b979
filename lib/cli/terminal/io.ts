/** The terminal, or whatever receives a command's output. */

/** Where results and progress go. It is injected, so that scenarios can run commands in one process. */
export interface Io {
  /** The result: tables, JSON. */
  out(text: string): void;
  /** Progress, warnings, errors: one line. */
  err(text: string): void;
  /** Sends a command to the runner of GitHub Actions, unchanged; undefined elsewhere. */
  readonly workflow?: ((line: string) => void) | undefined;
  /** The output is the log of a CI job. */
  readonly isCiJob?: boolean | undefined;
  readonly tty: boolean;
  /** Results and progress go to one file or pipe, so that neither needs to repeat the other. */
  readonly isOneLog?: boolean | undefined;
  /** The terminal's current width; it may be resized. */
  readonly columns: number;
  /** The terminal does not support UTF-8. */
  readonly ascii?: boolean | undefined;
  /** `--json`: warnings and errors are machine-readable too. */
  readonly json?: boolean | undefined;
  /** The failure counts that a log of repeated polls shows; undefined: all. */
  readonly shownCounts?: 'first' | 'to-threshold' | undefined;
  /** Why operations have failed, as far as a terminal or that log shows it. The command's error does not repeat that. */
  readonly shownFailures?: string[] | undefined;
  /** Also shows what went as expected: passed preconditions and checks, and operation ids. */
  readonly verbose?: boolean | undefined;
}
