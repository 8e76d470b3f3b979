/** The rows of passing-troubles.test.ts: a layout, an outage, the step at which a second trouble begins, and that trouble. */

export const LAYOUTS = [
  'a container',
  'a VM',
  'the default restart',
  'two nodes',
  'all nodes',
  'a password',
  'a backup server',
] as const;

export const OUTAGES = { service: 'break web on pve1', node: 'kill pve1' } as const;

const START = 'POST .nodes.pve2.\\w+.\\d+.status.start';
const CALLS = {
  stop: 'POST .nodes.pve1.\\w+.101.status.shutdown',
  dump: 'POST .nodes.pve1.vzdump',
  restore: 'POST .nodes.pve2.(lxc|qemu) ',
  start: START,
  verify: START,
} as const;

const LOCKED = "can't lock file '/var/lock/pve-manager/pve-storage-local' - got timeout";
/** The steps that begin and end each trouble. TASK and CALL are those of the row's step. */
const TROUBLES = {
  'the NAS is away': ['unmount nas', 'mount nas'],
  'the NAS is full': ['fill nas', 'drain nas'],
  "the target's mount hangs": ['mount of nas hangs on pve2', 'mounts of pve2 respond'],
  "the target's API hangs": ['hang pve2', 'unhang pve2'],
  "the target's cable is out": ['cut pve2', 'mend pve2'],
  'the target loses quorum': ['link of pve2 cut', 'link of pve2 mended'],
  'the target reboots': ['reboot pve2'],
  "our host's cable is out": ['runner cut', 'runner mended'],
  'the task fails': [`each TASK of 101 fails with ${LOCKED}`, 'tasks well'],
  'the task fails on the target': [`each TASK of 101 on pve2 fails with ${LOCKED}`, 'tasks well'],
  'one request is refused': [
    "1 times /CALL/ answers 500 cfs-lock 'storage-nas' error: got lock request timeout",
  ],
} as const;

export interface Row {
  readonly layout: (typeof LAYOUTS)[number];
  readonly outage: keyof typeof OUTAGES;
  readonly step: keyof typeof CALLS;
  readonly trouble: keyof typeof TROUBLES;
}

function keysOf<Key extends string>(table: Readonly<Record<Key, unknown>>): Key[] {
  return Object.keys(table).filter((key): key is Key => key in table);
}

function canHappen({ layout, outage, step, trouble }: Row): boolean {
  if (outage === 'node' && (step === 'stop' || step === 'dump')) return false;
  if (trouble === 'the task fails') return step !== 'stop' && step !== 'verify';
  if (trouble === 'the task fails on the target') return step === 'start' && outage === 'service';
  if (trouble === 'one request is refused') return step !== 'verify';
  if (trouble === "the target's mount hangs") return layout !== 'a backup server';
  return trouble !== "our host's cable is out" || layout !== 'all nodes';
}

export const ROWS: readonly Row[] = LAYOUTS.flatMap((layout) =>
  keysOf(OUTAGES).flatMap((outage) =>
    keysOf(CALLS).flatMap((step) => keysOf(TROUBLES).map((trouble) => ({ layout, outage, step, trouble }))),
  ),
).filter(canHappen);

/**
 * An exception: a target that is silent for minutes, with a copy that may run, is fenced like any failed node. No
 * unattended run powers a node on (invariant 5), and this home has no other target.
 *
 * A second one does not occur here, because this home polls once a minute. With faster polls, two restores can fail
 * within the three minutes, which uses up `failover.maxPerDay` after a service failure.
 */
export function mayFenceTarget({ step, trouble }: Row): boolean {
  return trouble === "the target's cable is out" && step === 'verify';
}

export function nameOf({ layout, outage, step, trouble }: Row): string {
  return `${layout}, ${outage}, ${step}: ${trouble}`;
}

/** The steps that arm the row's trouble. The service needs ten seconds, so five after its start it is being verified. */
export function armingSteps({ step, trouble }: Row, minutes: number): string[] {
  const [begin, end] = TROUBLES[trouble];
  if (trouble === 'one request is refused') return [begin.replace('CALL', CALLS[step])];
  const [when, delay] = [`before /${CALLS[step]}/: `, step === 'verify' ? 'in 5s: ' : ''];
  return [
    when + delay + begin.replace('TASK', step),
    ...(end === undefined ? [] : [`${when}in ${minutes}m: ${end}`]),
  ];
}
