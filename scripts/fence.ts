import { powerOffByHand, powerOnByHand } from '../lib/act/fence/by-hand.ts';
import { fenceRows, type FenceRow } from '../lib/act/fence/overview.ts';
import { nodeNamed, takeWord, wordText, type Place } from '../lib/act/fence/word.ts';
import { defineCommand, type Invocation } from '../lib/cli/command.ts';
import { commonFlags, dryRunFlag } from '../lib/cli/options.ts';
import { show } from '../lib/cli/print.ts';
import { personName } from '../lib/cli/user-name.ts';
import { openSession, type Session } from '../lib/cli/session.ts';
import { EXIT, InputError, type ExitCode } from '../lib/errors.ts';
import { toJson } from '../lib/tell/json.ts';
import { table } from '../lib/tell/tables.ts';

export const fence = defineCommand({
  flags: (y) =>
    dryRunFlag(commonFlags(y))
      .positional('action', {
        choices: ['status', 'test', 'confirm', 'off', 'on'] as const,
        demandOption: true,
        describe:
          'status and test only read; confirm: you have seen that the node is off; off and on switch its power',
      })
      .positional('node', { type: 'string', describe: 'the node, or CLUSTER/NODE' })
      .option('yes', {
        type: 'string',
        requiresArg: true,
        describe: 'off and on: the name of the node once more',
      })
      .option('with', {
        type: 'string',
        requiresArg: true,
        describe: 'off and on: only this driver (pve, ssh, shelly …)',
      })
      .option('despite-power', {
        type: 'boolean',
        default: false,
        describe: 'confirm: you have seen it, although its plug or BMC says on',
      })
      .option('force', {
        type: 'boolean',
        default: false,
        describe: 'on: even if the node would get quorum alone with outdated configs',
      })
      .example('$0 fence status', 'what every configured driver reads')
      .example('$0 fence test pve1', 'would its fences work? Switches nothing')
      .example('$0 fence confirm pve1', 'you have looked: pve1 is off, and stays off')
      .example('$0 fence off pve1 --dry-run', 'what would go down, and which drivers would be tried')
      .example('$0 fence off pve1 --yes pve1', 'power it off, whatever runs on it'),
  async run(args, invocation) {
    const session = await openSession(args, invocation, {
      lenient: true,
      despiteBroken: args.action === 'confirm',
    });
    try {
      const { action, node } = args;
      if (action === 'status' || action === 'test') return await overview(session, action, node);
      if (node === undefined) throw new InputError(`which node? \`fence ${action} NODE\``);
      const place = nodeNamed(session.inventory, node);
      if (action === 'confirm' && args.dryRun)
        throw new InputError('confirm only writes your word down, so it takes no --dry-run', {
          hint: `proxwarden fence status ${node}`,
        });
      if (action === 'confirm') return await confirm(session, place, args);
      const wanted = { place, yes: args.yes, driver: args.with, dryRun: args.dryRun, force: args.force };
      const text = await (action === 'off' ? powerOffByHand : powerOnByHand)(session, wanted);
      show(invocation.io, args.json ? toJson({ ...place, action, text }, 0) : text);
      return EXIT.ok;
    } finally {
      await session.close();
    }
  },
});

/** Notes a person's word that a node is off, and prints that. `ack --fenced` does the same. */
export async function confirm(
  session: Session,
  place: Place,
  { despitePower, json }: { readonly despitePower: boolean; readonly json: boolean },
): Promise<ExitCode> {
  const word = await takeWord(session, place, { by: personName(session.runtime.env), despitePower });
  show(session.invocation.io, json ? toJson(word, 0) : wordText(word));
  return EXIT.ok;
}

async function overview(
  session: Session,
  action: 'status' | 'test',
  named: string | undefined,
): Promise<ExitCode> {
  const { inventory, args, invocation } = session;
  const places =
    named === undefined
      ? Object.values(inventory.clusters).flatMap((cluster) =>
          Object.keys(cluster.nodes).map((node): Place => ({ cluster: cluster.name, node })),
        )
      : [nodeNamed(inventory, named)];
  const rows = await fenceRows(session, places);
  invocation.io.out(args.json ? toJson(rows) : print(invocation, action, rows));
  const bad =
    action === 'test'
      ? rows.some((r) => r.problem !== null)
      : rows.some((r) => r.switches && r.power === 'unknown');
  return bad ? EXIT.failed : EXIT.ok;
}

function print({ io }: Invocation, action: 'status' | 'test', rows: readonly FenceRow[]): string {
  const test = action === 'test';
  return table(
    ['NODE', 'DRIVER', 'POWER', ...(test ? ['TEST'] : []), 'DETAIL'],
    rows.map((r) => [
      `${r.cluster}/${r.node}`,
      r.driver,
      r.power,
      ...(test ? [r.problem === null ? 'ok' : 'FAILS'] : []),
      test && r.problem !== null ? `${r.detail}: ${r.problem}` : r.detail,
    ]),
    io.columns,
  );
}
