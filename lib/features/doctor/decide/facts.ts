/** The input and output of `doctor`, as plain read-only data. Times are epoch milliseconds. */
import type { Replica } from '../../../model/cluster/replication.ts';
import type { VoteFacts } from '../../../decide/nodes/quorum-without.ts';
import type { BackupDirectory } from './shared-backup-directory.ts';
import type { NetworkFacts } from './locate.ts';
import type { TagAccess } from '../../../model/cluster/tag-access.ts';
import type { FileSystemSupport } from '../../../state/directory/file-system.ts';
import type { DrillHistory } from '../../../model/copies/drill.ts';
import type { Operation } from '../../../model/operation.ts';
import type { StandbyRecord } from '../../../state/standbys.ts';
import type { State } from '../../../model/state/state.ts';
import type { Observation } from '../../../model/cluster/observation.ts';
import type { BackupJob, StorageDefinition } from '../../../model/cluster/storage.ts';

/** The result of a guest's last backup, parsed from the task log. */
export interface LastBackupResult {
  readonly vmid: number;
  readonly node: string;
  /** The mode of the backup: `snapshot`, `suspend` or `stop`. */
  readonly mode: string;
  /** The guest was running when the backup started. A stopped guest was not interrupted. */
  readonly ran: boolean;
  readonly ms: number;
  /** For a container's archive: its file name, and its size before compression. */
  readonly unpacked?: { readonly file: string; readonly bytes: number } | undefined;
  /** Size of the archive; null: it is on a backup server, which stores only differences. */
  readonly bytes: number | null;
}

/** The certificate that an endpoint presents. */
export interface CertificateFacts {
  /** SHA-256, upper case with colons. */
  readonly fingerprint: string;
  readonly expires: number;
  /** The names for which the certificate is valid according to the system's root CAs. */
  readonly vouchedNames?: readonly string[] | undefined;
}

export interface EndpointFacts {
  readonly endpoint: string;
  readonly ok: boolean;
  /** The node that serves this endpoint. */
  readonly node: string | null;
  readonly failure: 'auth' | 'tls' | 'network' | 'other' | null;
  readonly error: string | null;
  /** Null: no TLS connection was possible. */
  readonly certificate: CertificateFacts | null;
}

export interface NodeFacts {
  readonly name: string;
  readonly ip: string | null;
  /** The node's clock minus the ProxWarden host's, accurate to a second; null: it could not be read. */
  readonly clockOffsetMs: number | null;
  readonly version: string | null;
}

export interface ClusterFacts extends VoteFacts {
  /** Why there is no usable token; null: there is one. */
  readonly credentialProblem: { readonly text: string; readonly fix: string | null } | null;
  /** `proxwarden@pve!cli`, or the user who logs in with a password; null: not known. */
  readonly tokenId: string | null;
  /** Null: the token may not read its own entry. */
  readonly token: { readonly expires: number | null; readonly separated: boolean } | null;
  readonly endpoints: readonly EndpointFacts[];
  readonly nodes: readonly NodeFacts[];
  /** Privileges by path; true: the privilege propagates to the paths below. Null: not read. */
  readonly privileges: Readonly<Record<string, Readonly<Record<string, boolean>>>> | null;
  /** The zone of each vnet that the token sees; null or undefined: not read. */
  readonly vnets?: ReadonlyMap<string, string> | null | undefined;
  readonly jobs: readonly BackupJob[] | null;
  readonly storages: readonly StorageDefinition[] | null;
  /** The newest backup of each guest on each node; undefined: not read. */
  readonly saved?: readonly LastBackupResult[] | undefined;
  /** The backup directories; null or undefined: not read. Needed only if there is more than one cluster. */
  readonly directories?: readonly BackupDirectory[] | null | undefined;
  /** Whether a root shell works, for each responding node; null: nothing needs one. */
  readonly shells:
    | readonly {
        readonly node: string;
        readonly why: string | null;
        readonly hint: string | null;
        /** Corosync has `two_node: 1`. */ readonly twoNode?: boolean;
        /** Its corosync-qdevice has ended. */ readonly isDeaf?: boolean;
        /** Absent: not verified. */ readonly hasHold?: boolean;
      }[]
    | null;
  /**
   * By node: the plug settings that power it on automatically after a power cut. Read only for clusters of one or two
   * nodes.
   */
  readonly waking?: Readonly<Record<string, readonly string[]>> | undefined;
  /** vmids with a storage replication job; null: not read. */
  readonly replicated: readonly number[] | null;
  /** The replicas of each source node that has responded. */
  readonly replicas?: Readonly<Record<string, readonly Replica[]>> | undefined;
  /** The tags that the token may set; undefined: not needed, null: not read. */
  readonly tags?: TagAccess | null | undefined;
  /** A message for each part that could not be read. */
  readonly unread: readonly string[];
}

export interface HostFacts {
  readonly addresses: readonly string[];
  /** MAC addresses, upper case, with colons. */
  readonly macs: readonly string[];
  readonly stateDir: string;
  /** Why the state directory can't be used; null: it is usable. */
  readonly stateProblem: string | null;
  /** How suitable the state directory's file system is, and its type (null: unknown). */
  readonly stateFs: FileSystemSupport & { readonly type: string | null };
}

export interface DoctorFacts {
  readonly at: number;
  readonly runner: HostFacts;
  /** A full observation: details, backups and fences of all guests and nodes. */
  readonly observation: Observation;
  readonly state: State;
  /** The results of each guest's last drills; undefined: not read. */
  readonly drilled?: Readonly<Record<string, DrillHistory>> | undefined;
  /** Journals of failovers and drills, used to estimate durations; undefined: not read. */
  readonly journals?: readonly Operation[] | undefined;
  /** vmids of test copies that are being created or tested now; undefined: not read. */
  readonly drilling?: readonly number[] | undefined;
  /** The record of standbys; undefined: not read. */
  readonly standbys?: StandbyRecord | undefined;
  /** Network data for locating the dependencies of a failover; undefined: not read. */
  readonly network?: NetworkFacts | undefined;
  readonly clusters: Readonly<Record<string, ClusterFacts>>;
}

/** `note`: worth knowing, but nothing is wrong. `warn`, `fail`: a failover would be worse, or blocked. */
export type FindingLevel = 'note' | 'warn' | 'fail';

export type SubjectKind =
  | 'runner'
  | 'canaries'
  | 'cluster'
  | 'endpoint'
  | 'credential'
  | 'storage'
  | 'node'
  | 'container';

/** The subject of a finding. `cluster` is null for subjects that concern the ProxWarden host as a whole. */
export interface Subject {
  readonly cluster: string | null;
  readonly kind: SubjectKind;
  readonly name: string;
  /** Set only for a VM. Its `kind` stays `container`, for compatibility with programs that read this. */
  readonly type?: 'qemu';
}

export interface DoctorFinding extends Subject {
  /** The id never changes, since scripts may rely on it. */
  readonly id: FindingId;
  readonly level: FindingLevel;
  /** The finding, in one sentence. */
  readonly text: string;
  /** What the operator should do; null: no action is possible or needed. */
  readonly fix: string | null;
  /** The commands for the fix. They run on a node unless they start with `proxwarden`. */
  readonly commands: readonly string[];
  /** Errors that the commands may report, and how to resolve them. */
  readonly troubles?: readonly string[] | undefined;
}

/** All possible findings, each with its default severity (a check may override it) and its meaning. */
export const FINDINGS = {
  'state-unusable': ['fail', 'the state folder cannot be read or written'],
  'state-unsafe': ['fail', 'the state folder is on a file system that is known not to hold it safely'],
  'state-volatile': [
    'warn',
    'the state folder goes with the container that ProxWarden runs in, or at the next boot',
  ],
  'state-untried': ['note', 'nobody has tried the file system of the state folder'],
  'state-shared': ['note', 'runners on several machines may share the state folder'],
  'runner-alone': ['warn', 'the nodes share the state, and only one of them runs check-and-failover'],
  'cron-silent': ['warn', 'check-and-failover has not run for more than three intervals'],
  'cron-rare': ['fail', 'check-and-failover runs so rarely that failures are never counted together'],
  'cron-slow': [
    'note',
    'check-and-failover runs less often than the interval says, so a death is noticed later',
  ],
  'cron-never': ['note', 'check-and-failover has never run'],
  paused: ['warn', 'everything is paused: nothing is failed over'],
  'notify-none': ['warn', 'no alert target is set'],
  'runner-on-node': ['warn', 'the runner is a node that it would have to survive'],
  'runner-in-container': ['fail', 'the runner is in a guest that it protects'],
  'canaries-none': ['warn', 'there is no canary'],
  'canaries-one': ['warn', 'there is only one canary'],
  'canaries-outside': ['warn', 'all canaries lie behind one router'],
  'canary-silent': ['warn', 'a canary does not answer'],
  'canary-guest': ['warn', 'a guest that is a canary may be the way to the fences, and to people'],
  'canary-inside': ['warn', 'too many canaries fall silent together with a node'],
  'credential-unusable': ['fail', 'the token cannot be read'],
  'token-refused': ['fail', 'the API refuses the token'],
  'token-expires': ['warn', 'the token expires soon'],
  'privilege-missing': ['fail', 'the token lacks a privilege that a failover needs'],
  'drill-right': ['warn', 'tests are wanted, and the token may not make test copies'],
  'standby-right': ['warn', 'standbys are wanted, and the token may not make them'],
  'privilege-excess': ['note', 'the token may do more than it needs'],
  'endpoint-silent': ['fail', 'an endpoint does not answer'],
  'endpoint-no-quorum': ['fail', 'an endpoint answers and has no quorum'],
  'endpoint-missing': ['fail', 'a node of the cluster is not among the endpoints'],
  'endpoint-foreign': ['fail', 'an endpoint belongs to another cluster'],
  'tls-insecure': ['warn', 'certificates are not checked'],
  'tls-mismatch': ['fail', 'an endpoint shows a certificate that is not accepted'],
  'tls-fingerprint-shared': ['fail', 'certificates of some endpoints are pinned, those of others are not'],
  'tls-expires': ['fail', 'a certificate expires soon, or has'],
  'cluster-unseen': ['fail', 'no node with quorum answers'],
  'quorum-fragile': ['warn', 'when one node dies the others have no quorum'],
  'qdevice-lost': ['fail', 'the QDevice is configured and does not vote'],
  'qdevice-unheard': ['fail', 'a node does not hear the QDevice, since its corosync-qdevice has ended'],
  'two-node': ['warn', 'both of two nodes go on alone, and changes are lost when only their link is cut'],
  'boot-hold-missing': ['note', 'a node lacks the boot hold, and can start originals after a power cut'],
  'boot-hold-unverified': ['note', 'whether a node has the boot hold is not verified'],
  'boot-qdevice': ['note', 'with a QDevice, a node that missed a failover gets quorum alone'],
  'ha-resets-node': ['warn', 'Proxmox VE’s own HA resets the node that is left when another one dies'],
  'watchdog-armed': [
    'warn',
    'the watchdog of a node is armed for a while, and resets it when the other one dies',
  ],
  'version-unsupported': ['fail', 'this Proxmox VE is too old'],
  'version-unmeasured': ['note', 'this Proxmox VE is newer than what has been measured'],
  'version-mixed': ['warn', 'the nodes run different major versions'],
  standalone: ['note', 'a stand-alone node'],
  'pair-no-delay': ['warn', 'a node of a pair would start its old guests before they can be disabled'],
  'pair-unready': ['warn', 'a node of a pair would not be fenced automatically'],
  'pair-risk': ['note', 'a fenced node of a pair starts its old guests if it is powered on unseen'],
  unread: ['warn', 'something could not be read, so it was not checked'],
  'node-offline': ['fail', 'a node is offline'],
  'clock-off': ['fail', 'the clocks of runner and node differ'],
  'dependency-on-node': ['warn', 'something that a failover needs fails together with the node'],
  'alerts-on-node': ['warn', 'every notification target is unreachable while the node is down'],
  'fence-missing': ['fail', 'a node has no fence, and the demanded proof needs one'],
  'fence-manual': ['note', 'the fence of a node is a person'],
  'fence-not-armed': ['fail', 'the watchdog that is to fence a node is not armed'],
  'fence-silent': ['fail', 'a fence cannot be read'],
  'fence-reads-off': ['fail', 'a fence says off, and the node is on'],
  'fence-untried': ['warn', 'a fence has never been seen to take its node down'],
  'fence-wakes': ['warn', 'a plug gives a node that was switched off power again after a power cut'],
  'fence-shared': ['fail', 'two nodes have the same plug'],
  'fence-of-nobody': ['warn', 'a fence is configured for a node that the cluster does not have'],
  unlisted: ['note', 'the cluster has guests that the inventory lacks'],
  bystanders: ['note', 'guests that nobody protects would go down with a fenced node'],
  'limits-low': ['warn', 'a node has more guests than may be failed over in an hour'],
  'storage-missing': [
    'fail',
    'a storage of backups is not there, not active, or not seen by a node that needs it',
  ],
  'storage-full': ['fail', 'a storage of backups has no room for the next one'],
  'storage-content': ['fail', 'a storage of backups does not take backups'],
  'backup-storage-local': ['fail', 'backups are kept on the disk of the node that they are for'],
  'backup-directory-shared': ['fail', 'nodes with the same vmids prune each other’s backups'],
  'container-missing': ['fail', 'the vmid is not in the cluster'],
  'container-template': ['fail', 'it is a template'],
  'container-locked': ['fail', 'it is locked'],
  'container-stopped': ['warn', 'it is stopped'],
  drift: ['fail', 'inventory and lineage lines disagree'],
  'hands-off': ['fail', 'an earlier operation failed and nobody has looked'],
  'ha-managed': ['fail', 'Proxmox VE’s own HA manager runs it'],
  'replica-newer': ['note', 'its replica is newer than the backup that a failover would restore'],
  replicated: ['note', 'it has storage replication, which Proxmox VE’s own HA serves better'],
  'disk-shared': ['note', 'its disks are on shared storage, which Proxmox VE’s own HA serves better'],
  'auto-off': ['note', 'it is not failed over automatically'],
  'shell-silent': ['fail', 'a root shell that something needs cannot be had on a node'],
  'same-vmid-blocked': ['fail', 'its config cannot be moved aside, so a failover with its vmid is blocked'],
  'onboot-unguarded': [
    'fail',
    'its original could start when its node returns, and that cannot be prevented',
  ],
  'onboot-lost': ['warn', 'it had onboot=1 before a failover, and has onboot=0 now'],
  'two-copies': ['note', 'two copies could run together as long as a node is cut off'],
  'autostart-ours': ['note', 'ProxWarden starts it after a boot of its node, and nothing else does'],
  'candidate-unknown': ['fail', 'the inventory sends it to a node that is not there'],
  'candidate-none': ['fail', 'no node can take it'],
  'home-unnamed': ['note', 'after a failover only its home is left, and the inventory does not name that'],
  'vmid-taken': ['fail', 'the vmid of its next copy is taken'],
  'vmids-low': ['note', 'few of the vmids for its copies are free'],
  'pci-device': ['note', 'the kind of a PCI device that is passed through to a VM'],
  'pci-storage': ['warn', 'a VM has a storage controller, whose data is in no backup'],
  'restore-blocked': ['fail', 'a restore would fail, on a node or on all'],
  'restore-tight': [
    'note',
    'a node has less room than a copy may take, which works for as long as not all take all',
  ],
  'restore-loses': ['warn', 'a restore would leave something out or drop it'],
  'check-fails': ['fail', 'its checks do not pass now'],
  'only-runs': ['note', 'nothing is asked of it but whether it runs'],
  'check-elsewhere': ['warn', 'a check does not go to its own address'],
  'backup-missing': ['fail', 'there is no backup'],
  'backup-old': ['fail', 'the newest backup is older than backup.maxAge'],
  'backup-unusable': ['fail', 'there are backups, and none may be used'],
  'backup-damaged': ['warn', 'restores have broken off in one of its backups'],
  'backup-leaves-out': ['warn', 'its node leaves paths out of every backup'],
  'backup-passed-disk': ['warn', 'its backups include a passed-through disk'],
  'restore-left': ['warn', 'what a cut restore has left takes room'],
  'drill-left': ['warn', 'a test copy is left, and nobody deletes it'],
  'drill-failed': ['warn', 'in its last test it did not come back from its backup'],
  'standby-old': ['warn', 'it has no standby of its newest backup'],
  'standby-touched': ['warn', 'somebody has started its standby, so only a person may delete it'],
  'standby-in-pool': ['warn', 'its standby has taken over, and is still in the test pool'],
  'standby-saved': ['note', 'a backup job over all guests saves the standbys, too'],
  'standby-worth': ['note', 'a standby would save a long restore'],
  'standby-small': ['note', 'a standby saves little where a restore takes seconds'],
  'backup-small': ['warn', 'the backup that would be used is far smaller than those beside it'],
  'backup-job-missing': ['warn', 'no scheduled job backs it up'],
  'backup-job-disabled': ['warn', 'the job that backs it up is disabled'],
  'backup-job-elsewhere': ['warn', 'the job that backs it up writes to another storage'],
  'backup-job-rare': ['warn', 'the job that backs it up runs less often than backup.maxAge demands'],
  'backup-more-often': ['note', 'a backup job could run more often at little cost, so that less is lost'],
  'backup-job-prunes': ['warn', 'retention leaves one backup, so a bad one can replace the last good one'],
  'backup-job-not-copies': ['note', 'the job names vmids or a node, so a copy would not be backed up'],
} as const satisfies Record<string, readonly [FindingLevel, string]>;
export type FindingId = keyof typeof FINDINGS;
