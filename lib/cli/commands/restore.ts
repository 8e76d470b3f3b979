/** `proxwarden restore`: restores a backup to a node on request. */

import { restoreManually } from '../../act/copy/restore/manual-restore.ts';
import { planRestore } from '../../act/copy/restore/plan-manual-restore.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { EXIT, type ExitCode } from '../../util/errors.ts';
import type { Invocation } from '../command.ts';
import type { CommonArgs } from '../directories.ts';
import { requireGuest } from '../select-guests.ts';
import { withSession } from '../session.ts';
import { printResult } from '../terminal/print.ts';

interface RestoreArgs extends CommonArgs {
  readonly dryRun: boolean;
  readonly name: string;
  readonly to: string | undefined;
  readonly vmid: number | undefined;
  readonly backup: string | undefined;
  readonly start: boolean;
  readonly approveSettings?: string | undefined;
}

export async function runRestore(args: RestoreArgs, invocation: Invocation): Promise<ExitCode> {
  return withSession(args, invocation, { steps: true }, async (session) => {
    const guest = requireGuest(session.inventory, args.name);
    const plan = await planRestore(session, guest, args);
    const { backup, to, vmid, losses } = plan;
    for (const { what, fix } of losses)
      session.reporter.report({
        kind: 'note',
        level: 'warn',
        container: guest.name,
        text: `${what}${fix === null ? '' : ` (${fix})`}`,
      });
    const { dryRun, start } = args;
    const text = dryRun
      ? `would restore ${backup.volid} on ${to.node} as ${guestLabel({ ...backup, vmid })}${start ? ', and start it' : ''}`
      : await restoreManually(session, plan);
    await session.reporter.end();
    const json = {
      container: guest.name,
      volid: backup.volid,
      ...to,
      vmid,
      started: start && !dryRun,
      dryRun,
    };
    printResult(invocation.io, { json, text });
    return dryRun ? EXIT.unhealthy : EXIT.ok;
  });
}
