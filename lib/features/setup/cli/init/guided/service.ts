/** Offers the service, and `sync` with it. */

import { isSharedInventory } from '../../../../../inventory/read/shared-inventory.ts';
import { EXIT, type ExitCode } from '../../../../../util/errors.ts';
import { remoteOf } from '../../../install/git.ts';
import { pushWarning } from '../../../install/sync-schedule.ts';
import { INSTALL_ON_ALL_NODES } from '../all-nodes.ts';
import { askOrDefault } from '../ask.ts';
import type { InitContext } from '../types.ts';
import type { GuidedSetup, SetupOutcome } from './setup.ts';

/** Installs the service, which ends with its first poll. In the lab, or if the operator declines, polls once instead. */
export async function startMonitoring({ context, run, isLab }: GuidedSetup): Promise<SetupOutcome> {
  const unmonitored = (advice: string, code: ExitCode): SetupOutcome => ({
    lines: [`The guests are not monitored yet. ${advice} \`proxwarden install\`.`],
    code,
  });
  if (isSharedInventory(context.dir)) {
    const words = [...INSTALL_ON_ALL_NODES, ...(await offerSync(context))];
    context.log('\nInstalling the service on this node …');
    return (await run(words)) === EXIT.ok
      ? { lines: [], code: EXIT.ok }
      : {
          lines: [
            'Not all nodes run ProxWarden yet. Fix the error above, then run `proxwarden install --all-nodes`.',
          ],
          code: EXIT.failed,
        };
  }
  if (!isLab) {
    if (process.geteuid?.() !== 0) return unmonitored('As root, run', EXIT.failed);
    context.log('\nThe ProxWarden service polls the guests every 10 s, and starts when this host boots.');
    if (await askOrDefault(context, 'Install the service?', true))
      return (await run(['install', ...(await offerSync(context))])) === EXIT.ok
        ? { lines: [], code: EXIT.ok }
        : unmonitored('Fix the error above, then run', EXIT.failed);
  }
  context.log('\nPolling the guests once …');
  const polled = await run(['check']);
  return unmonitored(
    isLab
      ? 'This looks like a lab, so poll them with `proxwarden check-and-failover`. If it is a real cluster, run'
      : 'Run',
    // The health of the guests is the poll's result, not its failure.
    polled === EXIT.ok || polled === EXIT.unhealthy || polled === EXIT.inconclusive ? EXIT.ok : EXIT.failed,
  );
}

/** Returns the flags for `install`. */
async function offerSync(context: InitContext): Promise<string[]> {
  const remote = remoteOf(context.dir);
  if (remote === null) return [];
  context.log(
    `\nThe inventory is in a git clone. With \`proxwarden install --sync\`, each valid commit is applied within a minute, so ${pushWarning(remote)}.`,
  );
  if (!(await askOrDefault(context, 'Follow that branch?', false))) return [];
  context.log('Commit and push the new inventory files after this setup.');
  return ['--sync'];
}
