/** `proxwarden notify`: sends a test message, or lists the queued messages. */

import type { NotifyTarget } from '../../model/inventory/notify.ts';
import { openState } from '../../state/store.ts';
import { toJson } from '../../tell/formats/json.ts';
import { table } from '../../tell/formats/tables.ts';
import { deliver } from '../../tell/notify/deliver.ts';
import { testMessage } from '../../tell/notify/message.ts';
import { openOutbox } from '../../tell/notify/outbox.ts';
import { EXIT, InputError, messageOf, type ExitCode } from '../../util/errors.ts';
import { formatAgo } from '../../util/units.ts';
import type { Invocation } from '../command.ts';
import { stateDir, type CommonArgs } from '../directories.ts';
import { openInventory } from '../session.ts';
import { printOut } from '../terminal/print.ts';

export interface NotifyArgs extends CommonArgs {
  readonly action: 'test' | 'status';
  readonly names: readonly string[];
}

/** `testMore`: a feature's further test of a target. It returns what has passed, or null if it does not apply. */
export async function runNotify(
  args: NotifyArgs,
  invocation: Invocation,
  testMore: (target: NotifyTarget) => Promise<string | null>,
): Promise<ExitCode> {
  const inventory = await openInventory(args, invocation);
  const targets = chosen(inventory.notify.to, args.names);
  return args.action === 'test' ? test() : status();

  async function test() {
    const { runtime, io, signal } = invocation;
    const message = testMessage(runtime.clock.now());
    const results = await Promise.all(
      targets.map(async (target) => {
        try {
          await deliver(target, message, runtime, signal);
          return { target: target.name, failure: null, more: await testMore(target) };
        } catch (error) {
          if (signal.aborted) throw error;
          return { target: target.name, failure: messageOf(error), more: null };
        }
      }),
    );
    if (args.json) io.out(toJson(results.map(({ target, failure }) => ({ target, failure }))));
    else
      for (const { target, failure, more } of results)
        printOut(io, failure ?? `${target}: test notification sent${more === null ? '' : `, and ${more}`}`);
    return results.every(({ failure }) => failure === null) ? EXIT.ok : EXIT.failed;
  }

  function status() {
    const { runtime, io } = invocation;
    const { clock } = runtime;
    const waiting = openOutbox(openState(stateDir(args, invocation), { clock }).dir, { clock })
      .waiting()
      .filter((entry) => targets.some((target) => target.name === entry.target));
    const now = clock.now();
    if (args.json) io.out(toJson(waiting));
    else if (waiting.length === 0) printOut(io, 'no notifications are queued');
    else
      io.out(
        table(
          ['TARGET', 'SINCE', 'ATTEMPTS', 'MESSAGE', 'FAILURE'],
          waiting.map(({ target, notice, attempts, failure }) => [
            target,
            formatAgo(notice.at, now),
            String(attempts),
            notice.title,
            failure ?? '-',
          ]),
          io.columns,
        ),
      );
    return waiting.some(({ failure }) => failure !== null) ? EXIT.failed : EXIT.ok;
  }
}

function chosen(targets: readonly NotifyTarget[], names: readonly string[]): readonly NotifyTarget[] {
  if (targets.length === 0)
    throw new InputError('the inventory has no notification targets', {
      hint: 'add notify: { to: [ … ] } to an inventory file; see docs/notifications.md',
    });
  const known = targets.map((target) => target.name);
  for (const name of names)
    if (!known.includes(name))
      throw new InputError(`unknown notification target ${name} (notify.to has ${known.join(', ')})`);
  return names.length === 0 ? targets : targets.filter((target) => names.includes(target.name));
}
