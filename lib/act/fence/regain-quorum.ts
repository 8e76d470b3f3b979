/**
 * Gives quorum again to the last of two nodes after its reboot, if the other node has certainly been off ever since
 * (decide/regain-quorum.ts). Nothing starts there before.
 */
import { missingPeerOf, observedPeerPower, trackPeerOff } from '../../decide/regain-quorum.ts';
import { maxPollGapMs } from '../../decide/nodes/unreachable-since.ts';
import { FailedError, messageOf } from '../../util/errors.ts';
import { fenceDrivers, readAllPower } from '../../fence/driver.ts';
import { findOffReading } from '../../model/inventory/fence.ts';
import type { BootedAlone } from '../../model/cluster/two-node.ts';
import { fencesOf } from '../../model/cluster/node-key.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { State } from '../../model/state/state.ts';
import type { ActContext } from '../operation/context.ts';
import { shellOf } from '../operation/shell.ts';
import { operationsRelyingOnFence } from './dependent-operations.ts';
import { waitForQuorum } from './lower-votes.ts';

/** Notes after every counted look whether the other node has been off since the last quorum. `before`: the state before this look. */
export async function recordPeerPower(
  { inventory, runtime, state }: ActContext,
  { at: now, clusters }: Observation,
  before: State,
): Promise<void> {
  for (const view of Object.values(clusters)) {
    const { cluster } = view;
    const other = missingPeerOf(state.read().clusters[cluster]);
    if (inventory.clusters[cluster]?.lowerVotes === undefined || other === null) continue;
    const otherOff = trackPeerOff(before.clusters[cluster]?.otherOff, {
      now,
      power: observedPeerPower(inventory, state.read(), view, other),
      hasQuorum: view.quorate,
      gapMs: maxPollGapMs(inventory, cluster),
      upMs: (await runtime.machine?.())?.upMs ?? null,
      nodeUpMs: view.bootedAlone?.upMs ?? null,
    });
    await state.update((s) => {
      const known = s.clusters[cluster];
      if (known !== undefined) known.otherOff = otherOff;
    });
  }
}

/** Gives quorum where the look has found that this is allowed. People are told first. */
export async function regainQuorum(context: ActContext, { clusters }: Observation): Promise<void> {
  for (const view of Object.values(clusters)) {
    const { cluster, bootedAlone } = view;
    if (bootedAlone?.mayGoOn !== true) continue;
    try {
      await forceQuorum(context, cluster, bootedAlone);
      view.problems = [];
    } catch (error) {
      if (!(error instanceof FailedError)) throw error;
      report(context, 'warn', messageOf(error));
    }
  }
}

async function forceQuorum(
  context: ActContext,
  cluster: string,
  { node, other, host, bootedAt }: BootedAlone,
): Promise<void> {
  const { apis, inventory, runtime, signal } = context;
  const [dependent] = operationsRelyingOnFence(context, { cluster, node });
  if (dependent !== undefined)
    throw new FailedError(
      `${node} gets no quorum yet: ${dependent.container} is being moved away from it as from a dead node (${dependent.id})`,
    );
  const api = apis.get(cluster);
  const shell = shellOf(context, cluster, 'lowerVotes: after-fence');
  // Somebody may have switched the other node on since the look.
  const drivers = fenceDrivers(fencesOf(inventory, { cluster, node: other }), runtime);
  if (api === undefined || findOffReading(await readAllPower(drivers, runtime, signal)) === null)
    throw new FailedError(`${node} gets no quorum: the plug of ${other} does not say off any more`);
  await recordQuorumRequest(
    context,
    cluster,
    `\`pvecm expected 1\` on ${node}: it had quorum alone, and ${other} has been off since`,
  );
  const result = await runtime.shell({ shell, node, host, order: { kind: 'lower-votes', bootedAt }, signal });
  if (result.kind === 'not-sent') throw new FailedError(`${node} gets no quorum: ${result.why}`);
  await waitForQuorum(context, api, node);
  report(context, 'info', `${node} has quorum without ${other}, and starts its guests`);
}

/** Notes on disk that quorum is asked for, before that is done. People are told once. */
async function recordQuorumRequest(context: ActContext, cluster: string, text: string): Promise<void> {
  const { runtime, state } = context;
  if (state.read().clusters[cluster]?.otherOff?.asked !== undefined) return;
  report(context, 'info', text);
  await state.update((s) => {
    const known = s.clusters[cluster]?.otherOff;
    if (known !== undefined) known.asked = runtime.clock.now();
  });
}

function report({ reporter }: ActContext, level: 'info' | 'warn', text: string): void {
  reporter.report({ kind: 'note', level, container: null, text });
}
