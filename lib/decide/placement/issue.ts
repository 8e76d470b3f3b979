/** The types and helpers for problems of a restore that are known before it is tried. Pure. */

import type { Bridge } from '../../model/cluster/guest-config.ts';
import type { NodeHardware } from '../../model/cluster/node-hardware.ts';
import type { NodeView } from '../../model/cluster/observation.ts';
import type { StorageView } from '../../model/cluster/storage.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { shellStep, toRun } from '../../model/steps/steps.ts';
import { advice, type Advice } from '../../util/advice.ts';
import type { Purpose } from '../space/account.ts';
import type { Claims } from '../space/claims.ts';

export interface RestoreIssue {
  /**
   * The problem in one sentence without a full stop: `mp0 (/data) is a bind mount of /srv/data, which a token cannot
   * restore`.
   */
  readonly what: string;
  /** The operator's fix; null: only another node helps. */
  readonly fix: Advice | null;
  /** Set if `fix` changes the guest, which needs its node: the alternative that does not, or null. */
  readonly fixWithoutNode?: Advice | null;
  /**
   * `loses`: the restore works, but the copy lacks part of the original, or may lack something on its node. `tight`: it
   * works as long as the guests there don't use their full limits.
   */
  readonly severity: 'blocks' | 'loses' | 'tight';
  /** The `acceptLoss` name of the data that no backup contains, if that is the problem. */
  readonly omits?: string;
  /** A storage lacks free space. */
  readonly cause?: 'space';
}

/** Why a node can't take the copy. */
export type Blocker = Pick<RestoreIssue, 'what' | 'fix'> & {
  /** The obstacle will clear with time. */
  readonly waits?: true;
  /** Selects the advice when no node has a `fix`. */
  readonly cause?: 'current-node' | 'offline' | 'backup-storage' | 'vmid-taken' | 'space';
};

/** Token privileges that only some restores need; null: not read. */
export type RestorePrivileges = Pick<RestoreTarget, 'maySysModify' | 'mayNameDisks' | 'mappingGrants'>;

export interface DiskNeed {
  readonly bytes: number;
  readonly purpose: Extract<Purpose, 'restore' | 'replacement'>;
}

/** The least that a copy needs, whatever its limits are; null: not known. Bytes. */
export interface ResourceNeeds {
  /** The memory limit. */
  readonly memory: number | null;
  /** The guest's memory use when it was last seen running. */
  readonly memoryUsed: number | null;
  /** The space that its disks are known to need on a storage. */
  readonly disk: (storage: StorageView) => DiskNeed;
}

/** The facts about a node that could take the copy. */
export interface RestoreTarget extends Readonly<NodeHardware> {
  readonly node: string;
  /** The storages of this node. */
  readonly storages: readonly (StorageView & { readonly promised?: Claims })[];
  /** Bridges and vnets; null: not read. */
  readonly bridges: readonly Bridge[] | null;
  /** The cluster's other nodes. */
  readonly peers?: readonly Pick<NodeView, 'name' | 'bridges' | 'snippets' | 'version'>[];
  /** Bytes. */
  readonly memory: {
    readonly total: number | null;
    /** Memory in use, and memory reserved for other copies. */
    readonly used: number | null;
    readonly promised: number;
    /** The part that, unlike caches, cannot be reclaimed: the memory of the node's guests and of incoming ones. */
    readonly held: number;
  };
  /** The CPU architecture, as `uname -m` reports it (`x86_64`); null: not read. */
  readonly machine: string | null;
  /** Machine types that the node's QEMU knows, and flags of its processor, for virtual machines; null: not read. */
  readonly machines: readonly string[] | null;
  readonly flags: readonly string[] | null;
  /** Whether the token has Sys.Modify on `/`; null: not read. */
  readonly maySysModify: boolean | null;
  /** Whether the token has VM.Config.Disk on `/vms`; null: not read. */
  readonly mayNameDisks: boolean | null;
  /** Whether the token has VM.Config.CPU on `/vms`; undefined: not read. */
  readonly mayChangeCores?: boolean | undefined;
  /** The paths on which the token has Mapping.Use; undefined: not read. */
  readonly mappingGrants?: readonly string[] | undefined;
  /** The number of a mapping's devices that other failovers have reserved on this node. */
  readonly reservedDevices?: ((mappingPath: string) => number) | undefined;
}

export const USE_ROOT_SHELL = advice`set failover.restoreVia: auto (${proxwarden('init', [], { 'root-shell': true })})`;

/** `init` grants that role on `/` without propagation. */
export const GRANT_SYS_MODIFY = advice`${toRun(shellStep('pveum role modify ProxWardenGuard --append 1 --privs Sys.Modify', 'accept-risk'))} on a node, which also lets the token change datacenter settings`;

/** An issue that prevents the restore. */
export function blockingIssue(what: string, fix: Advice | null): RestoreIssue {
  return { what, fix, severity: 'blocks' };
}

/** An issue that prevents the restore until the guest is changed on its own node, or the `alternative` is taken. */
export function issueOfSource(what: string, change: Advice, alternative: Advice | null = null): RestoreIssue {
  return {
    ...blockingIssue(what, alternative === null ? change : advice`${change}; or ${alternative}`),
    fixWithoutNode: alternative,
  };
}

/** The issues with only the fixes that are possible while the guest's node is down. Undefined: it is not. */
export function duringOutage(issues: readonly RestoreIssue[], node: string | undefined): RestoreIssue[] {
  return issues.map((issue) =>
    node === undefined || issue.fixWithoutNode === undefined
      ? issue
      : { ...issue, fix: issue.fixWithoutNode ?? `bring ${node} back online` },
  );
}

/** A capacity warning: the restore works, but less is free than the copy may use. */
export function capacityWarning(what: string, fix: Advice | null): RestoreIssue {
  return { what, fix, severity: 'tight' };
}

/** A loss: the restore works, but the copy lacks something. */
export function lossIssue(what: string, fix: Advice | null): RestoreIssue {
  return { what, fix, severity: 'loses' };
}
