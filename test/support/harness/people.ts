/**
 * Careful operators, for random stories. They do not start an original after its failover, and confirm only what is true.
 * Scenarios cover the consequences of such mistakes.
 */

import type { Prompter } from '../../../lib/cli/terminal/prompt.ts';
import { FailedError } from '../../../lib/util/errors.ts';
import type { Stage } from './stage.ts';

/** The running copy of a container on a reachable node, or undefined. */
function running({ labs }: Stage, name: string) {
  const at = labs.running().find((copy) => copy.hostname === name);
  return at !== undefined && reachable(labs.of(at.node), at.node) ? at : undefined;
}

function reachable(lab: Stage['lab'], node: string): boolean {
  const found = lab.status().nodes.find((nodeStatus) => nodeStatus.name === node);
  return found !== undefined && found.power === 'on' && found.network === 'up' && found.api && !found.hung;
}

/** Crashes the running copy of a guest. */
export function crashOf(stage: Stage, name = ''): void {
  const copy = stage.labs.running().find((runningCopy) => runningCopy.hostname === name);
  if (copy === undefined) return;
  const lab = stage.labs.of(copy.node);
  if (lab.status().containers.some((c) => c.vmid === copy.vmid)) lab.crash(copy.vmid);
}

/** Stops the running copy, unless another operation is working on it. */
export async function stopOf(stage: Stage, name = ''): Promise<void> {
  const copy = running(stage, name);
  if (copy === undefined) return;
  const locked = stage.labs.containers().some((c) => c.vmid === copy.vmid && c.node === copy.node);
  if (locked)
    await tried(
      stage.labs
        .of(copy.node)
        .stopByHand(copy.vmid)
        .then(() => stage.rules.stopped(copy)),
    );
}

/** Starts a container that has only one copy, if that is on a node with quorum. */
export async function startOf(stage: Stage, name = ''): Promise<void> {
  const copies = stage.labs.containers().filter((guest) => guest.hostname === name);
  const [only, second] = copies;
  if (only === undefined || second !== undefined || only.state !== 'stopped') return;
  const node = stage.labs.nodes().find((nodeStatus) => nodeStatus.name === only.node);
  if (node?.quorate !== true || !reachable(stage.labs.of(only.node), only.node)) return;
  await tried(stage.labs.of(only.node).startByHand(only.vmid));
}

/** Starts a Proxmox backup job for all copies of a guest, including stopped ones. */
export async function saveOf({ labs }: Stage, name = ''): Promise<void> {
  for (const { node, vmid } of copiesOf(labs, name))
    await labs
      .of(node)
      .admin('POST', `/nodes/${node}/vzdump`, [
        `vmid=${vmid}`,
        'storage=nas',
        'mode=snapshot',
        'compress=zstd',
      ])
      // The node can't be reached, or has no quorum.
      .catch(() => undefined);
}

/** Kills the workers of a container's backups, so that they clean nothing up. */
export function deathOfSave({ labs }: Stage, name = ''): void {
  for (const { node, vmid } of copiesOf(labs, name)) labs.of(node).killWorker('vzdump', vmid);
}

/** Makes the QEMU of a virtual machine stop responding. Does nothing to containers. */
export function hangOf({ labs }: Stage, name = ''): void {
  for (const { node, vmid, type } of copiesOf(labs, name)) if (type === 'qemu') labs.of(node).hangVm(vmid);
}

function copiesOf(labs: Stage['labs'], name: string) {
  return labs.containers().filter((guest) => guest.hostname === name);
}

/** Confirms that a node is off, if it really is. */
export async function wordOf(stage: Stage, node = ''): Promise<void> {
  if (stage.labs.nodes().find((nodeStatus) => nodeStatus.name === node)?.power !== 'off') return;
  await stage.command(['fence', 'confirm', node]);
}

/** Ignores a failed task (locked, node lost meanwhile), which is expected in random stories. */
async function tried(task: Promise<void>): Promise<void> {
  try {
    await task;
  } catch (error) {
    if (!(error instanceof Error) || !/^(vz|qm)(start|stop) /.test(error.message)) throw error;
  }
}

/** The operator at a terminal, who gives these answers to the questions of a command. */
export function personAt(answers: string[], say: (who: string, text: string) => void): Prompter {
  const ask = (question: string): Promise<string> => {
    say('err', question);
    const answer = answers.shift();
    if (answer === 'Ctrl-C') return Promise.reject(new FailedError('interrupted'));
    // Without an answer, the question stays open.
    return answer === undefined ? new Promise(() => undefined) : Promise.resolve(answer);
  };
  return { ask, secret: ask, confirm: async (question) => (await ask(question)) === 'yes' };
}
