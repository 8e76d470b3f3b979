import type { Prompter } from '../../../../cli/terminal/prompt.ts';
import type { Invocation } from '../../../../cli/command.ts';

/** The flags of `init`. Undefined ones are asked for, or missing. */
export interface InitFlags {
  readonly endpoint: readonly string[];
  readonly token: string | undefined;
  readonly fingerprint: string | undefined;
  readonly ca: string | undefined;
  readonly systemRoots: boolean;
  readonly cluster: string | undefined;
  readonly backupStorage: string | undefined;
  readonly restoreStorage: string | undefined;
  /** Further ports to try. */
  readonly ports: readonly number[];
  readonly skipPorts: boolean;
  readonly dryRun: boolean;
  /** The source of root's password: a file of mode 0600, or `-` for stdin. */
  readonly passwordFile: string | undefined;
  /** The file for a new token; undefined: the usual place. */
  readonly tokenFile: string | undefined;
  /** Takes the default answer to every question, and goes on to the end. */
  readonly yes: boolean;
  /** Writes `auto: true`. */
  readonly auto: boolean;
}

export interface InitContext {
  readonly flags: InitFlags;
  /** The inventory folder; it may not exist yet. Absolute. */
  readonly dir: string;
  /** The state folder, absolute; it may not exist yet. */
  readonly stateDir: string;
  readonly invocation: Invocation;
  /** null: there is nobody to ask. */
  readonly asker: Prompter | null;
  /** Prints progress and remarks, one sentence each. */
  readonly log: (text: string) => void;
}
