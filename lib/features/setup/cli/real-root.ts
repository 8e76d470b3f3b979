import type { Invocation } from '../../../cli/command.ts';
import { InputError } from '../../../util/errors.ts';

/**
 * Whether this machine's service, users and programs may be changed. It goes by the invocation and not by the user ID,
 * so a command that a test calls in its own process changes none of them, even as root.
 */
export function isRealRoot({ runAs }: Pick<Invocation, 'runAs'>): boolean {
  return runAs !== undefined;
}

export function assertRealRoot(dir: string, invocation: Invocation): void {
  if (!isRealRoot(invocation))
    throw new InputError(`only root may write to ${dir}`, { hint: 'run the command with sudo' });
}
