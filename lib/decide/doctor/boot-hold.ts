/** States the risk that a node boots with outdated configs and starts originals, and offers the boot hold. Pure. */
import { listed } from '../../text.ts';
import type { Finding, FindingId, Subject } from './facts.ts';
import { finding, type ClusterLook, type ContainerLook, type Look } from './look.ts';

/** All of them are notes: failovers and exit codes don't depend on the hold. */
export const BOOT_RISKS: readonly FindingId[] = ['boot-hold-missing', 'boot-hold-unverified', 'boot-qdevice'];

const RISK =
  'a node that missed a failover and boots before the others starts its originals beside their copies (split-brain)';

export function checkBootHold({ clusters }: Look): Finding[] {
  return clusters.flatMap((cluster) =>
    cluster.containers.some((one) => startsAtBoot(cluster, one))
      ? [...withoutHold(cluster), ...withQDevice(cluster)]
      : [],
  );
}

/** Whether the guest's original can start beside its copy when its node boots with outdated configs. */
export function hasBootRisk(cluster: ClusterLook, one: ContainerLook): boolean {
  return startsAtBoot(cluster, one) && (hasQDevice(cluster) || holdOn(cluster, one.at?.node) !== true);
}

function startsAtBoot({ view }: ClusterLook, { isProtected, container, detail }: ContainerLook): boolean {
  const isClustered = view !== null && !view.standalone && view.nodes.length > 1;
  return (
    isClustered && isProtected && container.failover.autostart !== 'proxwarden' && detail?.onboot !== false
  );
}

/** Undefined: no root shell has looked. */
function holdOn({ facts }: ClusterLook, node: string | undefined): boolean | undefined {
  return facts.shells?.find((shell) => shell.node === node)?.hasHold;
}

function hasQDevice({ facts: { qdevice } }: ClusterLook): boolean {
  return qdevice !== null && qdevice !== 'unread';
}

function withoutHold(cluster: ClusterLook): Finding[] {
  const { name, isOnly, view, config } = cluster;
  const nodes = (state: boolean | undefined): string[] =>
    (view?.nodes ?? []).flatMap((node) => (holdOn(cluster, node.name) === state ? [node.name] : []));
  const [missing, unverified] = [nodes(false), nodes(undefined)];
  const command = `proxwarden init --boot-hold${isOnly ? '' : ` --cluster ${name}`}`;
  const found: Finding[] = [];
  if (missing.length > 0)
    found.push(
      finding(
        'boot-hold-missing',
        about(cluster),
        `the boot hold is not installed on ${listed(missing)}: ${RISK}`,
        'install it through the root shell:',
        [command],
      ),
    );
  if (unverified.length > 0)
    found.push(
      finding(
        'boot-hold-unverified',
        about(cluster),
        `the boot hold is not verified on ${listed(unverified)}, since ${config.shell === null ? 'a token cannot see its file' : 'no root shell responds there'}. Without it, ${RISK}`,
        'unless it is installed, print the command to paste on each node:',
        [`${command} --print`],
      ),
    );
  return found;
}

function withQDevice(cluster: ClusterLook): Finding[] {
  if (!hasQDevice(cluster)) return [];
  return [
    finding(
      'boot-qdevice',
      about(cluster),
      'with the QDevice, a node that missed a failover gets quorum alone and starts its originals with old data. The boot hold does not prevent that',
      'keep a failed node powered off unless the other node is online',
    ),
  ];
}

function about({ name }: ClusterLook): Subject {
  return { cluster: name, kind: 'cluster', name };
}
