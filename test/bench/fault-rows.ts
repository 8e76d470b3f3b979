/** The troubles of the benchmark `faults`. The guests of pve1 are app1 (101), app2 and so on. */

export interface Actions {
  readonly stops: number;
  readonly moves: number;
}

export interface FaultRow {
  readonly what: string;
  /** How many guests pve1 has. Default 1. */
  readonly guests?: number;
  readonly isVm?: true;
  readonly isZfs?: true;
  readonly hasPlugs?: true;
  readonly shutdownSeconds?: number;
  /** Steps before the measurement. */
  readonly before?: readonly string[];
  /** A step with `EACH` is played for each guest. */
  readonly steps: readonly string[];
  /** The time ends with the alert that names this. If it is ProxWarden's own command, it must then cure all guests. */
  readonly command?: RegExp;
  /** A second trouble begins with this call, and the time counts from its end. */
  readonly troubleAt?: RegExp;
  readonly goalSeconds: number;
  /** What the cure takes. A restart is tried before each move, so a running guest is stopped twice. */
  readonly needs: Actions;
  readonly allowance?: Actions;
}

const NOTHING = { stops: 0, moves: 0 };
const RESTART = { stops: 1, moves: 0 };
const moved = (guests: number): Actions => ({ stops: 2 * guests, moves: guests });
const UNTIL_RESTART = ['break app1', 'after /POST .*101.status.start/: fix app1'];
const ON_NODE = ['break EACH on pve1'];
const THRASHES = [...UNTIL_RESTART, 'app1 is out of memory for 2h'];
const UPDATES = ['break app1', 'app1 keeps its disk busy for 30m', 'in 30m: fix app1'];
export const TROUBLE_MINUTES = 3;
const passing = (call: string, begin: string, end: string): string[] =>
  [begin, `in ${TROUBLE_MINUTES}m: ${end}`].map((step) => `before /POST .*${call}/: ${step}`);

export const FAULT_ROWS: readonly FaultRow[] = [
  { what: 'crashed guest', steps: ['crash 101'], goalSeconds: 75, needs: NOTHING },
  { what: 'dead service', steps: ON_NODE, goalSeconds: 277, needs: moved(1) },
  { what: 'dead service in a VM', isVm: true, steps: ON_NODE, goalSeconds: 360, needs: moved(1) },
  {
    what: 'VM with a 90 s shutdown',
    isVm: true,
    shutdownSeconds: 90,
    steps: ON_NODE,
    goalSeconds: 540,
    needs: moved(1),
  },
  { what: 'frozen database', shutdownSeconds: 150, steps: UNTIL_RESTART, goalSeconds: 300, needs: RESTART },
  {
    what: 'failure during the cooldown',
    before: ['run failover app1 --planned --yes'],
    steps: UNTIL_RESTART,
    goalSeconds: 180,
    needs: RESTART,
  },
  { what: 'out of memory', steps: THRASHES, goalSeconds: 900, needs: RESTART },
  { what: 'out of memory on ZFS', isZfs: true, steps: THRASHES, goalSeconds: 900, needs: RESTART },
  {
    what: 'dead service in a recorder',
    isVm: true,
    before: ['101 always writes 3 MB/s', 'wait 6h'],
    steps: UNTIL_RESTART,
    goalSeconds: 1020,
    needs: RESTART,
  },
  {
    what: '10 min disk check',
    isVm: true,
    steps: ['break app1', 'app1 reads its disk for 10m', 'in 10m: fix app1'],
    goalSeconds: 600,
    needs: NOTHING,
  },
  { what: '30 min update', steps: UPDATES, goalSeconds: 1800, needs: NOTHING },
  {
    what: '30 min update on ZFS',
    isZfs: true,
    steps: [...UPDATES, 'app1 keeps its cpu busy for 30m'],
    goalSeconds: 1800,
    needs: NOTHING,
  },
  {
    what: 'failed update after a snapshot',
    steps: ['snapshot weekly-update of 101', 'break app1'],
    command: /pct rollback 101/,
    goalSeconds: 300,
    needs: RESTART,
  },
  {
    what: 'full root disk',
    steps: ['disk of 101 is 100% full', 'break app1'],
    command: /pct resize 101/,
    goalSeconds: 300,
    needs: RESTART,
  },
  {
    what: 'full ZFS pool',
    isZfs: true,
    steps: ['fill pool on pve1', ...ON_NODE],
    goalSeconds: 300,
    needs: moved(1),
  },
  {
    what: 'dead service beside a hung mount',
    before: ['mount of media hangs on pve1', 'wait 5m'],
    steps: UNTIL_RESTART,
    goalSeconds: 180,
    needs: RESTART,
  },
  { what: 'lost VLAN', steps: ['pve1 loses its VLAN'], goalSeconds: 360, needs: moved(1) },
  {
    what: 'restarted bridge, two guests',
    guests: 2,
    steps: ['pve1 restarts its bridge'],
    goalSeconds: 300,
    needs: { stops: 2, moves: 0 },
  },
  { what: 'four dead services', guests: 4, steps: ON_NODE, goalSeconds: 540, needs: moved(4) },
  { what: 'ten dead services', guests: 10, steps: ON_NODE, goalSeconds: 720, needs: moved(10) },
  {
    what: 'ten guests that cannot start',
    guests: 10,
    steps: ['pve1 starts no guest'],
    goalSeconds: 480,
    needs: { stops: 0, moves: 10 },
  },
  {
    what: 'dead pool, four guests',
    guests: 4,
    steps: ['pve1 loses its pool'],
    command: /proxwarden failover --node pve1 --backup[^`\n]*/,
    goalSeconds: 480,
    needs: { stops: 0, moves: 4 },
  },
  {
    what: 'NAS away for 3 min at the backup',
    steps: [...ON_NODE, ...passing('vzdump', 'unmount nas', 'mount nas')],
    troubleAt: /^POST \S+vzdump/,
    goalSeconds: 300,
    needs: { stops: 3, moves: 1 },
  },
  {
    what: 'backups fail for 3 min',
    steps: [...ON_NODE, ...passing('vzdump', 'each dump of 101 fails with got timeout', 'tasks well')],
    troubleAt: /^POST \S+vzdump/,
    goalSeconds: 300,
    needs: { stops: 4, moves: 1 },
  },
  {
    what: 'starts fail for 3 min after a node failure',
    hasPlugs: true,
    steps: ['kill pve1', ...passing('status.start', 'each start of 101 fails with no quorum', 'tasks well')],
    troubleAt: /status.start/,
    goalSeconds: 300,
    needs: { stops: 0, moves: 2 },
  },
  { what: 'node outside corosync', steps: ['link of pve1 cut'], goalSeconds: 0, needs: NOTHING },
  {
    what: '230 s outside outage, four guests',
    guests: 4,
    steps: ['break EACH', 'in 230s: fix EACH'],
    goalSeconds: 230,
    needs: NOTHING,
    allowance: RESTART,
  },
];
