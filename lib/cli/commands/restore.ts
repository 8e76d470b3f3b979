/** `proxwarden restore`: restores a backup to a node on request. */
import { restoreByHand } from '../../act/copy/by-hand.ts';
import { planRestore } from '../../act/copy/plan-by-hand.ts';
import { show } from '../print.ts';
import type { Invocation } from '../command.ts';
import { containerNamed, openSession } from '../session.ts';
import { EXIT, type ExitCode } from '../../errors.ts';
import { ctOrVm } from '../../model/guest-kind.ts';
import { toJson } from '../../tell/json.ts';
import type { CommonArgs } from '../folders.ts';

interface RestoreArgs extends CommonArgs {
  readonly dryRun: boolean;
  readonly name: string;
  readonly to: string | undefined;
  readonly vmid: number | undefined;
  readonly backup: string | undefined;
  readonly start: boolean;
}

export async function runRestore(args: RestoreArgs, invocation: Invocation): Promise<ExitCode> {
  const session = await openSession(args, invocation, { steps: true });
  try {
    const container = containerNamed(session.inventory, args.name);
    const plan = await planRestore(session, container, args);
    const { backup, to, vmid, losses } = plan;
    for (const { what, fix } of losses)
      session.teller.tell({
        kind: 'note',
        level: 'warn',
        container: container.name,
        text: `${what}${fix === null ? '' : ` (${fix})`}`,
      });
    if (args.dryRun) {
      show(
        invocation.io,
        `would restore ${backup.volid} on ${to.node} as ${ctOrVm({ ...backup, vmid })}${args.start ? ', and start it' : ''}`,
      );
      return EXIT.unhealthy;
    }
    const text = await restoreByHand(session, plan);
    await session.teller.end();
    show(
      invocation.io,
      args.json
        ? toJson({ container: container.name, volid: backup.volid, ...to, vmid, started: args.start }, 0)
        : text,
    );
    return EXIT.ok;
  } finally {
    await session.close();
  }
}
