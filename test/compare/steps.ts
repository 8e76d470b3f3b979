/** Finds the steps (`→`) of a message, and their commands. Pure. */

export interface Command {
  /** Parts that are joined by `&&` are one command. */
  readonly line: string;
  /** The node on which to run it, if the message names one. */
  readonly on: string | undefined;
}

/** ntfy's priority of an urgent alert. */
export const URGENT = 5;

const COMMAND =
  /(?:\b(?:[Oo]n|[Ll]og in to) (pve\d),? (?:as root,? |and )?run )?`((?:proxwarden|pct|qm|pvesh|pvecm|pvesm|pvesr) [^`]+)`(?=(?:(?:,| and|, then) `[^`]+`)*(?: as root)? on (?:node )?(pve\d)|)/g;
/** Commands that change nothing, and those with a placeholder. */
const NO_ACTION =
  /^\w+ (status|check|decide|doctor|audit|history|validate|get|list|mount|unmount)( |$)|--(dry-run|help|disks)|\b(NAME|NODE|VMID|VOLID)\b/;

/** A notification has each step on a line of its own. At a terminal, it may follow its reason. */
export function stepsOf(text: string, where: 'alert' | 'terminal'): string[] {
  return [...text.matchAll(where === 'alert' ? /^ *→ (.*)/gm : /→ (.*)/g)].map(([, step = '']) => step);
}

export function commandsOf(text: string, steps: readonly string[]): Command[] {
  const host = /Run proxwarden on (?:the host )?(pve\d)/.exec(text)?.[1];
  return [...steps.join('\n').matchAll(COMMAND)]
    .map(([, before, line = '', after]) => ({
      line,
      on: after ?? before ?? (line.startsWith('proxwarden') ? host : undefined),
    }))
    .filter(({ line }) => !NO_ACTION.test(line));
}

/** Whether the step only points to another message. */
export function isEmptyStep(step: string): boolean {
  return /^(.*: )?run `proxwarden status` for the next step\.$/i.test(step);
}

export function asksToAct(notification: string): boolean {
  return stepsOf(notification, 'alert').some((step) => !isEmptyStep(step));
}
