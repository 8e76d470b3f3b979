/** What a sequence needs from its surroundings. real-driver.ts provides it on real nodes, lab-driver.ts in the lab. */

import type { Dispatcher } from 'undici';
import type { Lab } from '../../lib/lab/lab.ts';
import type { Clock } from '../../lib/util/clock.ts';
import type { Combination } from './combination.ts';
import type { Devices } from './devices.ts';
import type { Copy, Observer } from './observer.ts';

export const CLUSTER_TOPOLOGIES = ['three', 'two', 'two-qdevice'] as const;
/** `standalone`: two nodes that are in no cluster, and share the backup storage. */
export const TOPOLOGIES = [...CLUSTER_TOPOLOGIES, 'standalone'] as const;
export type Topology = (typeof TOPOLOGIES)[number];

/** The description of a cluster. */
export interface Site {
  readonly topology: Topology;
  readonly nodes: readonly { readonly name: string; readonly address: string }[];
  readonly passwordFile: string;
  /** root's password on the Proxmox Backup Server. */
  readonly backupServerPasswordFile?: string | undefined;
  /** `shared` can hold containers for Proxmox's own HA. */
  readonly storage: {
    readonly local: string;
    readonly backup: string;
    readonly shared?: string | undefined;
    /** The servers of network storages. */
    readonly servers?: readonly string[];
  };
  /** Those besides containers on `storage.local` with backups on `storage.backup`. */
  readonly combinations: readonly Combination[];
  readonly template: string;
  /** `image`: a disk with cloud-init, the guest agent and a web server. `params`: for `POST /nodes/NODE/qemu`. */
  readonly vm?:
    | { readonly image: string; readonly params: Readonly<Record<string, string | number>> }
    | undefined;
  readonly diskGiB: number;
  readonly bridge: string;
  /** Free addresses for guests: `10.0.0.101/24`. */
  readonly guestAddresses: readonly string[];
}

/** The replies of a user at a terminal. Each question gets the reply of the first pattern that matches it. */
export type Answers = readonly (readonly [question: RegExp, reply: string])[];

export interface Result {
  /** null: the process was killed. */
  readonly code: number | null;
  readonly stdout: string;
  /** Standard output and standard error together. */
  readonly output: string;
}

export interface Process {
  readonly ended: Promise<Result>;
  /** The output so far. */
  output(): string;
  /** kill -9 */
  kill(): void;
}

/** The effect of a shell command in the lab, which has no shell. A returned string is the command's output. */
export type InLab = (lab: Lab) => unknown;

export interface Driver {
  readonly isReal: boolean;
  readonly site: Site;
  readonly clock: Clock;
  /** An empty directory for the inventory, the state and the token. */
  readonly directory: string;
  readonly observer: Observer;
  readonly devices: Devices;
  /** The address at which ProxWarden reaches `devices`. */
  readonly devicesUrl: string;
  /** Connects to the API of the nodes. */
  readonly dispatcher: Dispatcher;
  /** Power is switched through `devices`. */
  network(node: string, state: 'connect' | 'disconnect'): Promise<void>;
  /** Reconnects and powers on the nodes that were disconnected, until the observer knows what ran there meanwhile. */
  catchUp(): Promise<void>;
  /** Runs a shell command as root and returns its output. Rejects if it fails. `input`: a local file that it reads. */
  root(node: string, command: string, inLab: InLab, input?: string): Promise<string>;
  /** Authorizes a key for root on the nodes and returns the inventory's `shell` setting. */
  grantShell(): Promise<object>;
  /** Starts ProxWarden; with `answers`, at a terminal. */
  start(args: readonly string[], answers?: Answers): Process;
  /** The same for the ProxWarden that is installed on a node, with that node's state. */
  startOn(node: string, args: readonly string[], answers?: Answers): Process;
  /** Copies a file of this machine to a real node. */
  upload(node: string, file: string, path: string): Promise<void>;
  /** Stores the page that a running copy serves at `address`. */
  writePage(copy: Copy, address: string, text: string): Promise<void>;
  /** Makes a running copy write the next number to that page every second, until it stops. Its backups do not count on. */
  startCounter(copy: Copy, address: string): Promise<void>;
  /** Fetches that page; null: no response. */
  readPage(address: string): Promise<string | null>;
  /** Adds a line to the transcript. */
  log(text: string): void;
}
