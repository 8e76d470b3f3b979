/** Finds the remains of ended operations: copies that were never started, and guards of a copy that is current. */
import { ctOrVm, isTask, pctOrQm } from '../../model/guest-kind.ts';
import { attemptOf, type Incarnations } from '../../decide/copies/incarnations.ts';
import { copyName, incarnationKey } from '../../decide/copies/names.ts';
import { isRetired, parseLineage, RETIRED_TAG } from '../../model/lineage.ts';
import { parseOnbootNote } from '../../model/onboot-note.ts';
import type { Observation } from '../../model/observation.ts';
import type { Incarnation } from '../../model/decision.ts';
import { ourGuard, type OurGuard } from '../../decide/nodes/ha-guard.ts';
import type { Container } from '../../model/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import type { ActContext } from '../operation/context.ts';
import { removeUnstarted } from '../copy/remove.ts';
import { onRemovedNode, remainsFinding } from './remains.ts';
import { quorateApi, type Step } from '../operation/steps.ts';
import { setConfig } from '../operation/read-back.ts';
import { journalled } from '../operation/small.ts';
import { removeGuard } from './ha-guard.ts';
import { startAsBefore } from './onboot-back.ts';
import { moveConfigBack } from './move-config.ts';
import { detailOf, detailOfCopy } from '../../model/lookup.ts';
import { unretire } from './retire.ts';
import type { Finding } from './finding.ts';
import { apiAnswers } from '../../model/alive.ts';

/** A restored copy that was never started. If its operation has ended here, the copy is deleted; otherwise people are told. */
export function unfinished(
  context: ActContext,
  container: Container,
  pending: Incarnation,
  observation: Observation,
): Finding {
  const key = copyName(pending, container.cluster);
  const tell = (text: string): Finding => ({ container: container.name, text: `${key} ${text}`, act: null });
  const op = context.operations.list().operations.find((o) => o.id === pending.operation);
  const attempt = attemptOf(pending, context.state.read().containers[container.name]);
  const unknown = tell(`is an unfinished copy of ${pending.operation ?? '?'}, which is not known here`);
  if (op === undefined ? attempt === undefined : op.status === 'running') return unknown;
  const view = observation.clusters[pending.cluster];
  const detail = detailOfCopy(observation, pending);
  const { node } = pending;
  if (view?.quorate === true && !view.nodes.some(({ name }) => name === node))
    return onRemovedNode(container, pending);
  if (!apiAnswers(view, node))
    return {
      ...tell(
        `is left over from ${pending.operation ?? '?'}, and ${node} does not answer: ProxWarden sees to it when that node is back`,
      ),
      later: true,
    };
  const byHand = 'keep it or destroy it by hand';
  if (detail !== undefined && isRetired(detail))
    return tell(
      `was to be replaced by the restore of ${pending.operation ?? '?'}, which was cut short: when no restore of it runs any more, on ${node}: \`${pctOrQm(pending, 'unlock')}\``,
    );
  if (detail !== undefined && parseLineage(detail.description) === null)
    return remainsFinding(context, container, { remains: attempt ?? pending, detail, op });
  if (op === undefined) return unknown;
  // Anybody can change lines in the GUI, and a person's start leaves them as they are.
  if (op.steps.some(({ task }) => isTask(task, 'start') && task.vmid === pending.vmid))
    return tell(`was started by ${op.id}, but its line says that it never was: ${byHand}`);
  if (detail?.status === 'running')
    return tell(`is left over from ${op.id}, and somebody has started it: ${byHand}`);
  if (detail?.lastTask != null && detail.lastTask.endedAt >= pending.since)
    return tell(
      `is left over from ${op.id}, and ${detail.lastTask.user} has used it since (${detail.lastTask.type}): ${byHand}`,
    );
  const { moved } = op.data;
  const remove: Step = { name: 'remove copy', run: (o, r) => removeUnstarted(o, r, pending, op.id) };
  return {
    container: container.name,
    text: `${key} is left over from ${op.id}, which ${op.status}: it is removed`,
    act: (c) =>
      journalled(
        c,
        container,
        `remove the unfinished ${key}`,
        () => [remove, ...(moved === null ? [] : [moveBack(op)])],
        { moved },
      ),
  };
}

/** A config that an operation has moved aside, and could not move back when it was undone. */
export function configLeft(
  context: ActContext,
  container: Container,
  { current, pending }: Incarnations,
  observation: Observation,
): Finding | null {
  if (current !== null || pending.length > 0) return null;
  const op = context.operations
    .list()
    .operations.findLast((o) => o.container === container.name && o.kind === 'failover');
  const from = op?.action?.from;
  if (op === undefined || from === undefined || op.data.moved === null) return null;
  const view = observation.clusters[from.cluster];
  if (op.status === 'running' || op.status === 'done' || view === undefined || view.via === null) return null;
  if (view.guests.some((g) => g.vmid === from.vmid)) return null;
  const { moved } = op.data;
  return {
    container: container.name,
    text: `the config of ${copyName(from)} is in /etc/pve/${moved.to}, where ${op.id}, which ${op.status}, has left it: it is moved back`,
    act: (c) =>
      journalled(c, container, `move the config of ${copyName(from)} back`, () => [moveBack(op)], {
        moved,
      }),
  };
}

function moveBack(op: Operation): Step {
  return {
    name: 'move config back',
    run(c) {
      const from = op.action?.from;
      if (from === undefined) throw new Error(`bug: ${op.id} has moved a config without an action`);
      return moveConfigBack(c, from);
    },
  };
}

/**
 * A current copy that a failed failover has left marked as superseded: with onboot=0 it would stay down when its node boots. It
 * is put back only if the journal has the old values, and says that no copy was ever asked to start.
 */
export function markedInVain(
  context: ActContext,
  container: Container,
  { current, pending, problems }: Incarnations,
  observation: Observation,
): Finding | null {
  if (current === null || pending.length > 0 || problems.length > 0) return null;
  const { cluster, node, vmid } = current;
  const view = observation.clusters[cluster];
  const listed = view?.guests.find((g) => g.node === node && g.vmid === vmid);
  if (view === undefined || listed === undefined || listed.lock !== null) return null;
  const detail = detailOf(view, current);
  if (!listed.tags.includes(RETIRED_TAG) && (detail === undefined || !isRetired(detail))) return null;
  if (!apiAnswers(view, node)) return null;
  const key = copyName(current, container.cluster);
  const text = `${key} is the current copy, and it is marked as retired (${RETIRED_TAG}), so its onboot may be off`;
  const op = context.operations
    .list()
    .operations.findLast((o) => o.container === container.name && o.kind === 'failover');
  const from = op?.action?.from;
  const inVain =
    op !== undefined &&
    from !== undefined &&
    from.cluster === cluster &&
    incarnationKey(from) === incarnationKey(current) &&
    (op.status === 'error' || op.status === 'failed' || op.status === 'cancelled') &&
    !op.data.startAsked &&
    op.data.started.length === 0;
  // Another runner may be moving a stopped copy.
  if (!inVain && listed.status !== 'running') return null;
  if (!inVain)
    return {
      container: container.name,
      text: `${text}: if no later copy of it is in use, on ${node}, \`${pctOrQm(current, 'set', '--onboot 1')}\` and take the tag ${RETIRED_TAG} away`,
      act: null,
    };
  const onboot = container.failover.autostart === 'proxwarden' ? null : op.data.onboot;
  return {
    container: container.name,
    text: `${text}, by ${op.id}, which came to nothing: it is put back as it was`,
    act: (c) =>
      journalled(c, container, `put ${key} back as it was before ${op.id}`, () => [
        {
          name: 'put back',
          run: async (o) => {
            const api = await quorateApi(o, cluster);
            const sentence = `the failover ${op.id} of ${container.name} came to nothing; this is the current copy.`;
            await unretire(o, api, current, { onboot, sentence });
            return `${ctOrVm(current)} on ${node} is not marked as retired any more`;
          },
        },
      ]),
  };
}

/**
 * A current copy with onboot=1 although the inventory leaves its start to ProxWarden: its node could start it beside a later
 * copy. The onboot is turned off ahead of time, even if a person has turned it on.
 */
export function startsByItself(
  container: Container,
  { current, problems }: Incarnations,
  observation: Observation,
): Finding | null {
  if (container.failover.autostart !== 'proxwarden' || current === null || problems.length > 0) return null;
  const { cluster, node } = current;
  const detail = detailOfCopy(observation, current);
  if (detail === undefined || !detail.onboot || detail.lock !== null) return null;
  const key = copyName(current, container.cluster);
  return {
    container: container.name,
    text: `${key} has onboot=1, and it is ProxWarden that starts it after a boot (autostart: proxwarden): onboot goes off`,
    act: (context) =>
      journalled(context, container, `keep the onboot of ${key} off`, () => [
        {
          name: 'onboot off',
          run: async (c) => {
            const api = await quorateApi(c, cluster);
            await setConfig(c, api, current, { onboot: false });
            return `${ctOrVm(current)} on ${node} has onboot=0`;
          },
        },
      ]),
  };
}

/**
 * A guard of the current copy, whose node is back: an operation could not remove it when it ended. A start of a guarded
 * container would put it under the HA manager (PROXMOX.md, “Keep a dead node’s container from starting”), and without a start
 * it would stay down.
 */
export function guardLeft(
  container: Container,
  { current, pending, problems }: Incarnations,
  observation: Observation,
): Finding | null {
  // While another copy is being made, its runner may rely on the guard.
  if (current === null || pending.length > 0 || problems.length > 0) return null;
  const view = observation.clusters[current.cluster];
  const guard = view === undefined ? null : ourGuard(view, current);
  if (!apiAnswers(view, current.node)) return null;
  if (guard === null) return onbootLeft(container, current, observation);
  const key = copyName(current, container.cluster);
  return {
    container: container.name,
    text: `${key} is current and guarded (${guardText(guard)}), which an earlier operation has left: the guard is removed`,
    act: (context) =>
      journalled(context, container, `remove the guard of ${key}`, () => [
        {
          name: 'remove guard',
          run: async (c) => {
            const api = await quorateApi(c, current.cluster);
            return (await removeGuard(c, api, current)) ? 'removed' : 'there is none';
          },
        },
      ]),
  };
}

/** The same for an onboot that a root shell has turned off, and that no operation has given back. */
function onbootLeft(container: Container, current: Incarnation, observation: Observation): Finding | null {
  const detail = detailOfCopy(observation, current);
  const note = detail === undefined ? null : parseOnbootNote(detail.description);
  if (note === null || detail?.lock !== null) return null;
  const key = copyName(current, container.cluster);
  return {
    container: container.name,
    text: `${key} is current, and its onboot is still off from ${note.by.join(', ')}, which came to nothing: it is put back as it was`,
    act: (context) =>
      journalled(context, container, `put the onboot of ${key} back`, () => [
        {
          name: 'onboot',
          run: async (c, r) => {
            const api = await quorateApi(c, current.cluster);
            return (await startAsBefore(c, r, api, current)) ?? 'it is as it was';
          },
        },
      ]),
  };
}

function guardText({ entry, rule, group }: OurGuard): string {
  if (entry !== null) return `${entry.sid}, ${entry.state}`;
  return rule === null ? `group ${group?.group ?? ''}` : `rule ${rule.rule}`;
}
