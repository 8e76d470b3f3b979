/** Makes a backup by hand. Like everything that asks PVE for something, it is journalled. */
import { ctOrVm } from '../../model/guest-kind.ts';
import { apiAnswers } from '../../model/alive.ts';
import { incarnationsOf } from '../../decide/copies/incarnations.ts';
import type { Incarnation } from '../../model/decision.ts';
import { containerIn } from '../../decide/copies/clusters-and-vmids.ts';
import { FailedError, messageOf, staysInHand } from '../../errors.ts';
import type { Container } from '../../model/inventory.ts';
import { formatDuration, formatSize } from '../../units.ts';
import type { ActContext } from '../operation/context.ts';
import { beginByHand, endByHand, leaveToNextRun, stopTask } from '../operation/interrupted.ts';
import { quorateApi, runStep, type Step } from '../operation/steps.ts';
import { makeBackup, modeOf } from './vzdump.ts';
import { observeClosely } from '../operation/observe-closely.ts';
import { refuseOutdated } from '../operation/current.ts';

/** Finds the container's current copy. Throws FailedError when it can't be backed up there. */
async function whereItIs(context: ActContext, container: Container): Promise<Incarnation> {
  const observation = await observeClosely(context, container, { backups: false });
  const record = context.state.read().containers[container.name];
  const at = incarnationsOf(container, observation, record).current;
  refuseOutdated(container, observation, at);
  const cluster = at?.cluster ?? container.cluster;
  const view = observation.clusters[cluster];
  if (view?.via == null)
    throw new FailedError(
      `${container.name}: no node with quorum answers in cluster ${cluster}: ${view?.problems.join('; ') ?? ''}`,
    );
  if (at === null)
    throw new FailedError(`${container.name}: vmid ${container.vmid} is not in cluster ${cluster}`);
  if (!apiAnswers(view, at.node))
    throw new FailedError(`${container.name} is on ${at.node}, which does not answer: it can't be backed up`);
  return at;
}

/** Describes in one sentence what `backUpNow` would do. Throws FailedError. */
export async function describeBackup(context: ActContext, container: Container): Promise<string> {
  const at = await whereItIs(context, container);
  const api = await quorateApi(context, at.cluster);
  const own = containerIn(container, at.cluster);
  const { said } = await modeOf(api, own, at, context.signal);
  return `would back up ${container.name} (${ctOrVm(at)} on ${at.node}) to ${own.backup.storage}${said === null ? '' : `; ${said}`}`;
}

/**
 * Backs up the current incarnation, waits, and returns the volid that is really there. Throws FailedError. When interrupted, it
 * stops the vzdump, unless that has stopped the container for the backup.
 */
export async function backUpNow(context: ActContext, container: Container): Promise<string> {
  const { runtime } = context;
  const at = await whereItIs(context, container);
  const own = beginByHand(
    context,
    container,
    { kind: 'backup', reason: 'a backup by hand', action: null, data: { inPlace: at } },
    {
      what: `back up ${ctOrVm(at)} on ${at.node} to ${containerIn(container, at.cluster).backup.storage}`,
      steps: ['backup'],
    },
  );
  let volid = '';
  const step: Step = {
    name: 'backup',
    run: async (c, record) => {
      const begun = runtime.clock.now();
      const made = await makeBackup(c, record, {
        cluster: at.cluster,
        node: at.node,
        vmid: at.vmid,
        type: at.type,
        epoch: at.epoch,
        purpose: 'by hand',
      });
      volid = made.volid;
      return `${made.volid}, ${formatSize(made.size)} in ${formatDuration(runtime.clock.now() - begun)}`;
    },
  };
  try {
    await runStep(own, step);
  } catch (error) {
    if (context.signal?.aborted !== true) {
      if (staysInHand(error, context)) throw error;
      endByHand(own, 'failed', messageOf(error));
      throw error;
    }
    if (container.backup.mode === 'stop') leaveToNextRun(own);
    await stopTask(own, step, at.cluster);
  }
  endByHand(own, 'done', volid);
  return volid;
}
