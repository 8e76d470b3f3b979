/** `proxwarden notify` with the phone's additions: `resume`, and the round trip of `test`. */

import type { Invocation } from '../../../cli/command.ts';
import { runNotify, type NotifyArgs } from '../../../cli/commands/notify.ts';
import { withSession } from '../../../cli/session.ts';
import { printOut } from '../../../cli/terminal/print.ts';
import { EXIT, InputError, type ExitCode } from '../../../util/errors.ts';
import { isPhoneTarget } from '../model/channel.ts';
import { testReplyPath } from '../tell/round-trip.ts';
import { enableReviewButtons } from './buttons.ts';
import { carryOutRequest } from './requests.ts';

type Args = Omit<NotifyArgs, 'action'> & { readonly action: NotifyArgs['action'] | 'resume' };

export async function runNotifyWithButtons(args: Args, invocation: Invocation): Promise<ExitCode> {
  const { action } = args;
  if (action !== 'resume')
    return runNotify({ ...args, action }, invocation, async (target, runtime) => {
      if (!isPhoneTarget(target)) return null;
      await testReplyPath(target, runtime, invocation.signal);
      return 'the reply of a button gets back';
    });
  if (args.names.length > 0 || args.json)
    throw new InputError('`notify resume` takes no names and has no --json');
  return withSession(
    args,
    invocation,
    { steps: true, despiteBroken: true, despiteIsolation: true },
    async (session) => {
      enableReviewButtons(session);
      if (!(await carryOutRequest(session))) printOut(invocation.io, 'no request from a phone is waiting');
      return EXIT.ok;
    },
  );
}
