/** `proxwarden adopt`: declares which guest is the current copy of a protected guest. */
import { adoptGuest, type Adoption } from '../../act/original/adopt.ts';
import { copyName } from '../../decide/copies/names.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { toJson } from '../../tell/formats/json.ts';
import { EXIT, InputError, type ExitCode } from '../../util/errors.ts';
import { plainText } from '../../util/text.ts';
import type { Invocation } from '../command.ts';
import type { CommonArgs } from '../directories.ts';
import { withSession, requireGuest } from '../session.ts';
import { printOut } from '../terminal/print.ts';

interface AdoptArgs extends CommonArgs {
  readonly dryRun: boolean;
  readonly name: string;
  readonly vmid: string;
  readonly cluster: string | undefined;
}

export async function runAdopt(args: AdoptArgs, invocation: Invocation): Promise<ExitCode> {
  if (!/^[1-9]\d{2,8}$/.test(args.vmid))
    throw new InputError(`${plainText(args.vmid)} is not a vmid`, { hint: 'use a number such as 101' });
  return withSession(args, invocation, {}, async (session) => {
    const guest = requireGuest(session.inventory, args.name);
    const at = { cluster: args.cluster ?? guest.cluster, vmid: Number(args.vmid) };
    const adoption = await adoptGuest(session, guest, at, args);
    await session.reporter.end();
    if (args.json) invocation.io.out(toJson(adoption));
    else printOut(invocation.io, adoptionLines(guest, adoption, args.dryRun).join('\n'));
    return args.dryRun ? EXIT.unhealthy : EXIT.ok;
  });
}

function adoptionLines({ name, cluster }: ProtectedGuest, adoption: Adoption, dryRun: boolean): string[] {
  const { adopted, superseded, unread, needsBackup } = adoption;
  const is = dryRun ? 'would be' : 'is';
  return [
    `${name}: ${copyName(adopted, cluster)} ${is} the current copy`,
    ...superseded.map((old) =>
      unread.includes(old)
        ? `${copyName(old, cluster)} cannot be read; if it starts with its node, the next run stops it`
        : `${copyName(old, cluster)} ${is} kept stopped, with its data`,
    ),
    ...(needsBackup && !dryRun
      ? [`A failover needs a backup of this copy. Run \`proxwarden backup ${name}\`.`]
      : []),
  ];
}
