import type { Dispatcher } from 'undici';
import type { Clock } from '../util/clock.ts';
import type { ProbeResult } from './cluster/observation.ts';
import type { ProbeSpec } from './inventory/probe.ts';
import type { ShellConfig, Tls } from './inventory/inventory.ts';
import type { Lease } from './operation.ts';

/** How many probes of a kind run at the same time: tcp, http and dns are `sockets`. */
export interface ProbeConcurrency {
  /** Counts only young probes; one that hangs frees its slot. */
  readonly sockets: number;
  readonly pings: number;
  readonly execs: number;
}

/** Everything outside the program that the commands touch, so that scenarios can put the lab in its place. */
export interface Runtime {
  readonly clock: Clock;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** `bytes` random bytes as hexadecimal digits. */
  randomHex(bytes: number): string;
  /** A dispatcher for one HTTPS API endpoint. `tls` is enforced here: on a mismatch nothing is sent. */
  dispatcher(endpoint: string, tls: Tls): Promise<Dispatcher>;
  /** A dispatcher for plain HTTP(S) calls that are not to a PVE API (smart plugs). */
  httpDispatcher(): Promise<Dispatcher>;
  /**
   * The certificate that an HTTPS endpoint shows; nothing is sent to it. `ca`: PEM text of the authority that is asked about
   * it; default: the roots that Node comes with. Rejects with FailedError when none is shown within five seconds.
   */
  certificate(
    endpoint: string,
    options: { ca?: string | undefined; signal?: AbortSignal | undefined },
  ): Promise<PeerCertificateInfo>;
  /** Runs one probe, all its attempts included; never rejects except when `signal` aborts. */
  probe(spec: ProbeSpec, signal?: AbortSignal): Promise<ProbeResult>;
  /** How many probes of a kind this machine can run at once, if that differs from the usual (probe-pool.ts). */
  slots?(): Promise<Partial<ProbeConcurrency>>;
  /** Runs a hook: an executable with an argument array, no shell. */
  exec(request: ExecRequest): Promise<ExecResult>;
  /** Hands a mail to its server; rejects when the server has not taken it within `limitMs`. */
  mail(request: MailRequest, limitMs: number, signal?: AbortSignal): Promise<void>;
  /**
   * Starts this very program with these words in a process that outlives the present one, and with these variables beside
   * the present ones. Rejects when it could not be started.
   */
  detach(words: readonly string[], variables: Readonly<Record<string, string>>): Promise<void>;
  /** Gives an order to a root shell on a node; never rejects except when `signal` aborts. */
  shell(request: ShellRequest): Promise<ShellResult>;
  /**
   * The machine's own addresses, the MAC addresses of its network cards (upper case), and how long it has run.
   * Absent: the runner is certainly on no node.
   */
  machine?(): Promise<{
    readonly addresses: readonly string[];
    readonly macs: readonly string[];
    readonly upMs: number;
  }>;
  /** How this machine reaches a host. Sends nothing but a name lookup, and never rejects. Absent: not known. */
  route?(host: string): Promise<HostRoute>;
  /** The process that our leases of operations name. Default: this process; scenarios run several runners in one. */
  readonly runner?: {
    readonly self?: Omit<Lease, 'heartbeatAt'>;
    readonly liveness?: (owner: Lease) => 'alive' | 'dead' | 'unknown' | 'offline';
  };
}

export interface HostRoute {
  /** Null: the name was not resolved. */
  readonly address: string | null;
  /** The MAC address (upper case) that last responded for that address; null: unknown, or in another network. */
  readonly mac: string | null;
  /** The servers of which one must respond to resolve the name; empty: none is needed, or none is known. */
  readonly nameServers: readonly string[];
  /** Null: the host is in a local network, or the route is unknown. */
  readonly gateway: string | null;
}

export interface PeerCertificateInfo {
  /** SHA-256, upper case with colons. */
  readonly sha256: string;
  readonly subject: string;
  readonly issuer: string;
  /** The date as the certificate has it: `Nov 23 02:11:40 2028 GMT`. */
  readonly validTo: string;
  /** Why the authority doesn't vouch for the certificate under this endpoint's name; null: it does. */
  readonly distrusted: string | null;
  /** The DNS names for which the authority vouches for the certificate; absent or empty: none. */
  readonly vouchedNames?: readonly string[];
}

export interface MailRequest {
  readonly server: {
    readonly host: string;
    readonly port: number;
    readonly tls: boolean;
    readonly plaintext: boolean;
    /** How the server's certificate is checked; undefined: by the system's roots. */
    readonly certificate?: Tls | undefined;
  };
  readonly login: { readonly user: string; readonly password: string } | null;
  readonly from: string;
  readonly to: readonly string[];
  readonly subject: string;
  readonly text: string;
  readonly urgent: boolean;
}

/** `send`: base64; empty: only a connection is wanted. `name`: the name to ask TLS for; empty: none. */
export type InGuestProbe =
  | {
      readonly how: 'tcp' | 'tls' | 'udp';
      readonly host: string;
      readonly port: number;
      readonly name: string;
      readonly send: string;
    }
  | { readonly how: 'ping'; readonly host: string }
  /** A plugin that is installed on the node, too. */
  | { readonly how: 'exec'; readonly path: string; readonly args: readonly string[] };

/** An order for a root shell on a node. Paths without a leading slash are below /etc/pve. */
export type ShellCommand =
  /** A `pct` command that may take long. `args`: the words after `pct`; `paths` must exist on the node. */
  | { readonly kind: 'pct'; readonly args: readonly string[]; readonly paths: readonly string[] }
  /** Prints the SHA-1 of a config, then the config. */
  | { readonly kind: 'read-config'; readonly path: string }
  /**
   * Moves a config inside the cluster's file system, if the node has quorum, nothing is at `to`, and the file still
   * has this SHA-1. When the order is repeated after the move, the shell says that it is done.
   */
  | { readonly kind: 'move-config'; readonly from: string; readonly to: string; readonly sha1: string }
  /**
   * Writes `onboot` and one line of our notes (empty: none) into a config, above its snapshots, if the node has
   * quorum and the file still has this SHA-1.
   */
  | {
      readonly kind: 'set-onboot';
      readonly path: string;
      readonly sha1: string;
      readonly onboot: boolean;
      readonly note: string;
    }
  /**
   * Restarts the node's HA service (LRM), which closes its watchdog, if all nodes are online and the HA manager has
   * no entry for any guest on this node.
   */
  | { readonly kind: 'disarm' }
  /** Stops a task of root, which a token may not. */
  | { readonly kind: 'stop-task'; readonly upid: string }
  /** Removes the lock of a backup or of its snapshot, unless a backup or a task of that guest runs on the node. */
  | { readonly kind: 'unlock'; readonly vmid: number }
  /** Deletes the remains of a cut restore: a config with nothing but its lock, and the disks with that vmid. */
  | { readonly kind: 'discard-restore'; readonly vmid: number }
  /** Ends at once a container that runs on this node while its config is on another. */
  | { readonly kind: 'stop-orphan'; readonly vmid: number }
  /** Takes a guest out of the test pool, if it is in it. */
  | { readonly kind: 'leave-pool'; readonly vmid: number }
  /** Prints the guests that start with the node, by its own configs, one a line: `CT 101 (web)`. */
  | { readonly kind: 'list-onboot' }
  /**
   * Prints when the node was started (`booted`, seconds since 1970 by its own clock), for how many seconds it has run
   * (`up`), and who votes beside the nodes (`votes`: `nodes`, `two-node`, `device`).
   */
  | { readonly kind: 'ask-boot' }
  /**
   * Runs `pvecm expected 1`, unless the node was started at another time than `bootedAt` (epoch ms, by its own
   * clock), or others than the nodes vote.
   */
  | { readonly kind: 'lower-votes'; readonly bootedAt: number }
  /** Asks a test copy (`drill`) from inside its network, and prints `open` or `closed WHY`, then the answer in base64. */
  | { readonly kind: 'ask-copy'; readonly vmid: number; readonly ask: InGuestProbe }
  /**
   * Does the same for a virtual machine that can't be asked in any other way: takes its network cards off their bridges, into
   * their own network, and asks at the copy's real address. `addresses`: the IP addresses that the copy may have.
   */
  | {
      readonly kind: 'ask-vm';
      readonly vmid: number;
      readonly addresses: readonly string[];
      readonly ask: InGuestProbe;
    }
  /** Removes that network once the virtual machine is stopped. */
  | { readonly kind: 'forget-vm'; readonly vmid: number }
  /** Powers the node off, in order, right after it has answered. */
  | { readonly kind: 'power-off' }
  /** Installs or removes the boot hold (cluster/boot-hold.ts). */
  | { readonly kind: 'install-hold' }
  | { readonly kind: 'remove-hold' }
  /**
   * Changes nothing: finds out whether a root shell can be had at all. Prints `two_node: 1` where corosync is
   * configured so, `DEAF`, and `HOLD_INSTALLED`.
   */
  | { readonly kind: 'greet' };

export interface ShellRequest {
  readonly shell: ShellConfig;
  readonly node: string;
  /** The address or name at which ssh reaches the node. */
  readonly host: string;
  readonly order: ShellCommand;
  readonly signal?: AbortSignal | undefined;
}

/**
 * `begun`: the order goes on by itself, whatever becomes of us. `ended`: it was over at once, with this output.
 * `not-sent`: it is certain that nothing was done. `unknown`: something may have been done.
 */
export type ShellResult =
  | { readonly kind: 'begun' }
  | { readonly kind: 'ended'; readonly exitCode: number; readonly output: string }
  | { readonly kind: 'not-sent' | 'unknown'; readonly why: string; readonly hint?: string | undefined };

export interface ExecRequest {
  readonly file: string;
  readonly args: readonly string[];
  /** The complete environment of the child; nothing is inherited. */
  readonly env: Readonly<Record<string, string>>;
  readonly stdin: string;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

export interface ExecResult {
  /** Exit code, or null when it was killed or could not be started. */
  readonly exitCode: number | null;
  /** The first 4096 bytes of each stream. */
  readonly stdout: string;
  readonly stderr: string;
  /** Why there is no exit code (`timed out after 30 s`, `not executable`), else undefined. */
  readonly failure?: string | undefined;
  /** The program, or its interpreter, does not exist. */
  readonly notFound?: true;
}
