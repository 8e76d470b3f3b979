/** States the risk that a node boots with outdated configs and starts originals, and offers the boot hold. Pure. */

import { ANSWER_SECONDS, MAX_SILENT_SECONDS } from '../../../../model/cluster/boot-hold.ts';
import type { State } from '../../../../model/state/state.ts';
import { installedNodes } from '../../../../state/installed-nodes.ts';
import { listed } from '../../../../util/text.ts';
import { finding, type ClusterContext, type GuestContext, type DoctorContext } from '../context.ts';
import type { DoctorFinding, FindingId, Subject } from '../facts.ts';

/** These are all notes: failovers and exit codes don't depend on the boot hold. */
export const BOOT_RISKS: readonly FindingId[] = ['boot-hold-missing', 'boot-hold-unverified', 'boot-qdevice'];

const RISK =
  'a node that missed a failover and boots before the others would start its originals while their copies run (split-brain)';

export function checkBootHold({ clusters, facts }: DoctorContext): DoctorFinding[] {
  return clusters.flatMap((cluster) =>
    cluster.containers.some((context) => startsAtBoot(cluster, context))
      ? [...checkMissingHold(cluster), ...checkQDeviceBoot(cluster, facts.state)]
      : [],
  );
}

/** Whether the guest's original can start beside its copy when its node boots with outdated configs. */
export function hasBootRisk(cluster: ClusterContext, context: GuestContext, state: State): boolean {
  return (
    startsAtBoot(cluster, context) &&
    (reliesOnHost(cluster, state) || hasBootHold(cluster, context.at?.node) !== true)
  );
}

function startsAtBoot({ view }: ClusterContext, { isProtected, guest, detail }: GuestContext): boolean {
  const isClustered = view !== null && !view.standalone && view.nodes.length > 1;
  return isClustered && isProtected && guest.failover.autostart !== 'proxwarden' && detail?.onboot !== false;
}

/** Undefined: not checked through a root shell. */
function hasBootHold({ facts }: ClusterContext, node: string | undefined): boolean | undefined {
  const { hasHold, isHoldOutdated } = facts.shells?.find((shell) => shell.node === node) ?? {};
  return isHoldOutdated === true ? false : hasHold;
}

/** Whether a node can get quorum alone, and has no ProxWarden that would ask a witness. */
function reliesOnHost({ facts: { qdevice }, view }: ClusterContext, state: State): boolean {
  return (
    qdevice !== null &&
    qdevice !== 'unread' &&
    view?.nodes.some(({ name }) => !installedNodes(state).includes(name)) === true
  );
}

function checkMissingHold(cluster: ClusterContext): DoctorFinding[] {
  const { name, isOnly, view, config } = cluster;
  const nodes = (state: boolean | undefined): string[] =>
    (view?.nodes ?? []).flatMap((node) => (hasBootHold(cluster, node.name) === state ? [node.name] : []));
  const [missing, unverified] = [nodes(false), nodes(undefined)];
  const command = `proxwarden init --boot-hold${isOnly ? '' : ` --cluster ${name}`}`;
  const found: DoctorFinding[] = [];
  if (missing.length > 0)
    found.push(
      finding(
        'boot-hold-missing',
        clusterSubject(cluster),
        `the boot hold is missing or outdated on ${listed(missing)}: ${RISK}`,
        'install it through the root shell:',
        [command],
      ),
    );
  if (unverified.length > 0)
    found.push(
      finding(
        'boot-hold-unverified',
        clusterSubject(cluster),
        `cannot verify the boot hold on ${listed(unverified)} because ${config.shell === null ? 'an API token cannot read its file' : 'the root shell does not respond'}. Without the boot hold, ${RISK}`,
        'if you have installed it, ignore this note. Otherwise print the command to paste on each node:',
        [`${command} --print`],
      ),
    );
  return found;
}

function checkQDeviceBoot(cluster: ClusterContext, state: State): DoctorFinding[] {
  if (!reliesOnHost(cluster, state)) return [];
  return [
    finding(
      'boot-qdevice',
      clusterSubject(cluster),
      `with the QDevice, a node that missed a failover can reach quorum alone. If this host is down too, the originals start with old data: after ${ANSWER_SECONDS / 60} min if the backup storage is unreachable, otherwise after ${MAX_SILENT_SECONDS / 60} min`,
      'install ProxWarden on the nodes (docs/install.md), or power a failed node on only while this host or the other node is online',
    ),
  ];
}

function clusterSubject({ name }: ClusterContext): Subject {
  return { cluster: name, kind: 'cluster', name };
}
