/**
 * `identity: same-vmid`: the original's config is moved aside inside the cluster's file system, so that the copy can
 * have its vmid. This decides whether that can be done, and recognises later that it has been done. Pure.
 */

import type { ArchivedConfig } from '../../model/cluster/guest-config.ts';
import { configPath, guestLabel, isHaSidOf } from '../../model/cluster/guest-kind.ts';
import { lineagesAt } from '../../model/cluster/guest-lookup.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import { storageOf } from '../../model/cluster/volid.ts';
import { lineageMatchesGuest } from '../../model/copies/lineage.ts';
import type { Gate, Copy } from '../../model/decision.ts';
import type { Cluster, ProtectedGuest } from '../../model/inventory/inventory.ts';
import { shellStep, toRun } from '../../model/steps/steps.ts';
import { advice, type Advice, type Step } from '../../util/advice.ts';
import { configText } from '../../util/text.ts';
import { fail, pass } from '../gate.ts';
import { parseCopyKey } from './names.ts';

/** The directory below /etc/pve to which configs are moved. */
export const RETIRED_CONFIG_DIRECTORY = 'proxwarden/retired';

/** The paths of a config below /etc/pve, before and after it is moved aside. */
export interface MovedPaths {
  readonly from: string;
  readonly to: string;
}

/** The new name explains the file to operators: `CT101-of-web-epoch0-from-home-pve1-by-op-….conf`. */
export function movedPaths(
  op: { readonly id: string; readonly container: string },
  { cluster, node, vmid, epoch }: Pick<Copy, 'cluster' | 'node' | 'vmid' | 'epoch'>,
): MovedPaths {
  return {
    from: configPath(node, { vmid }),
    to: `${RETIRED_CONFIG_DIRECTORY}/CT${vmid}-of-${op.container}-epoch${epoch}-from-${cluster}-${node}-by-${op.id}.conf`,
  };
}

/** How an operator moves a config back. Its firewall file comes last, because releases before 0.10.0 saved none. */
export function moveBackStep({ from, to }: MovedPaths, vmid: number): Step {
  return shellStep(
    `mv /etc/pve/${to} /etc/pve/${from} && mv /etc/pve/${to}.fw /etc/pve/firewall/${vmid}.fw`,
    'second-copy',
  );
}

/**
 * Names the copy that has taken over this copy's vmid, according to its lineage line. The old config has then been
 * moved aside.
 */
export function copyThatTookVmid(
  view: ClusterView,
  { node, vmid }: Pick<Copy, 'node' | 'vmid' | 'type'>,
): string | null {
  const copy = lineagesAt(view, vmid).find(({ node: at, line }) => {
    const before = parseCopyKey(line.supersedes);
    return (
      at !== node &&
      lineageMatchesGuest(line, { cluster: view.cluster, node: at, vmid }) &&
      before?.vmid === vmid &&
      before.node === node &&
      (before.cluster ?? view.cluster) === view.cluster
    );
  });
  return copy === undefined ? null : `the copy on ${copy.node}`;
}

export interface ConfigMoveInput {
  readonly guest: ProtectedGuest;
  readonly current: Copy;
  readonly view: ClusterView;
  readonly cluster: Pick<Cluster, 'shell'> | undefined;
  /** The config of the original, or of its backup; null: not known. */
  readonly config: ArchivedConfig | null;
  /** The guest has a storage replication job; undefined: unknown. */
  readonly isReplicated?: boolean | undefined;
}

export interface ConfigMoveObstacle {
  readonly what: string;
  readonly fix: Advice;
}

/** Reasons why the current copy's config can't be moved aside; empty: none is known. */
export function configMoveObstacles({
  guest,
  current,
  view,
  cluster,
  config,
  isReplicated,
}: ConfigMoveInput): ConfigMoveObstacle[] {
  const { name } = guest;
  const other = `set failover.identity: new-vmid for ${name}`;
  const ha = view.ha.find((e) => isHaSidOf(e.sid, current.vmid));
  const shared = config === null ? [] : sharedVolumes(view, config);
  return [
    ...(cluster?.shell == null
      ? [
          {
            what: `the inventory configures no root shell for the nodes of ${view.cluster}`,
            fix: `add shell: { ssh: { … } } next to api, or ${other}`,
          },
        ]
      : []),
    ...(view.standalone
      ? [{ what: 'the configs of a stand-alone node are unavailable when it fails', fix: other }]
      : []),
    ...(ha === undefined
      ? []
      : [
          {
            what: `the copy would inherit the HA entry ${ha.sid} (${ha.state})`,
            fix: advice`${toRun(shellStep(`ha-manager remove ${ha.sid}`, 'accept-risk'))}, or ${other}`,
          },
        ]),
    ...(shared.length === 0
      ? []
      : [
          {
            what: `${shared.join(', ')} ${shared.length === 1 ? 'is' : 'are'} on shared storage, where the disks of the copy and the original would have the same vmid`,
            fix: other,
          },
        ]),
    ...(isReplicated === true
      ? [
          {
            what: "the guest's storage replication job would affect the disks of both the original and the copy",
            fix: `remove the job, or ${other}`,
          },
        ]
      : []),
  ];
}

/** Disks on a storage that is shared: `mp0 (nas:101/vm-101-disk-1.raw)`. */
function sharedVolumes(
  { storages }: Pick<ClusterView, 'storages'>,
  { mounts }: Pick<ArchivedConfig, 'mounts'>,
): string[] {
  return mounts
    .filter(
      ({ kind, source }) =>
        kind === 'volume' && storages.some((s) => s.storage === storageOf(source) && s.shared),
    )
    .map(({ key, source }) => `${key} (${configText(source)})`);
}

/** The gate that keeps the original stopped: without its config nothing can start it. */
export function configMoveGate(movable: ConfigMoveInput): Gate {
  const { current } = movable;
  const what = `the config of ${guestLabel(current)} on ${current.node}`;
  const obstacles = configMoveObstacles(movable);
  const [first] = obstacles;
  return first === undefined
    ? pass('return', `${what} will be moved aside so that the original cannot start; its disks are kept`)
    : fail(
        'return',
        `${what} cannot be moved aside (failover.identity: same-vmid) because ${obstacles.map((o) => o.what).join('; ')}`,
        first.fix,
      );
}
