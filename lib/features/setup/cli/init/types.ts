import type { Prompter } from '../../../../cli/terminal/prompt.ts';
import type { Invocation } from '../../../../cli/command.ts';

/** The flags of `init`. Undefined values are prompted for, or reported as missing. */
export interface InitFlags {
  readonly endpoint: readonly string[];
  readonly token: string | undefined;
  readonly fingerprint: string | undefined;
  readonly ca: string | undefined;
  readonly systemRoots: boolean;
  readonly cluster: string | undefined;
  readonly backupStorage: string | undefined;
  readonly restoreStorage: string | undefined;
  /** Additional ports to try. */
  readonly ports: readonly number[];
  readonly skipPorts: boolean;
  readonly dryRun: boolean;
  /** The source of root's password: a file of mode 0600, or `-` for stdin. */
  readonly passwordFile: string | undefined;
  /** The file for a new token; undefined: the default location. */
  readonly tokenFile: string | undefined;
  /** Accepts the default answer to every question, and continues to the end. */
  readonly yes: boolean;
  /** Writes `auto: true`. */
  readonly auto: boolean;
}

export interface InitContext {
  readonly flags: InitFlags;
  /** The absolute path of the inventory directory, which may not exist yet. */
  readonly dir: string;
  /** The absolute path of the state directory, which may not exist yet. */
  readonly stateDir: string;
  readonly invocation: Invocation;
  /** Null: the run is not interactive. */
  readonly asker: Prompter | null;
  /** Prints progress and remarks, one sentence each. */
  readonly log: (text: string) => void;
}
