/** The steps whose reads the sweep fails. */

export interface Story {
  readonly name: string;
  /** The scenario whose world and inventory it uses. */
  readonly scenario: string;
  readonly before: readonly string[];
  readonly steps: readonly string[];
  /** The polls after the faults have ended. Default: two by cron. */
  readonly after?: readonly string[];
  /** What the owner does after the faults, if they have withheld a button. */
  readonly again?: readonly string[];
  /** A guest that the steps stop, although the inventory does not list it. */
  readonly unprotected?: string;
  /** Its failover rests on what a poll has recorded before the node failed. */
  readonly needsEarlierPoll?: true;
}

function story(name: string, scenario: string, before: string, steps: string, after?: string): Story {
  const [first, swept] = [before.split('; '), steps.split('; ')];
  return { name, scenario, before: first, steps: swept, ...(after && { after: after.split('; ') }) };
}

const DIES = 'cron; wait 20s; kill pve1';
const RETURNS = `${DIES}; cron 3; revive pve1; wait 40s`;
const MOVED = 'cron; run failover web --planned --to pve2; cron';
const VM_MOVED = 'cron; run failover home --planned --to pve2; cron';
const DUMP = 'api POST /nodes/pve1/vzdump storage=nas compress=zstd';
const BY_PHONE = 'cron 3; press /Review/; cron; join; press /cord/';
const ON_BOTH = 'cron on pve1 pve2, 3 times; join';
const ON_PVE2 = 'cron on pve2, 3 times; join';

export const STORIES: readonly Story[] = [
  story('node failure', 'node-dies', DIES, 'cron 3'),
  story('node failure of a VM', 'vm-planned-move', DIES, 'cron 4'),
  story('node failure with a standby', 'standby', `cron; ${DIES}`, 'cron 4'),
  { ...story('node failure with same-vmid', 'same-vmid', DIES, 'cron 4'), needsEarlierPoll: true },
  story('partition', 'node-cut-no-fence', 'cron; cut pve1', 'cron 4'),
  story('node shutdown', 'node-shut-down', 'cron; wait 20s; shutdown pve1', 'cron 4', 'revive pve1; cron 3'),
  {
    ...story(
      'confirmed failover',
      'standalone-dies',
      `${DIES}; cron 3`,
      'run fence confirm attic/pve1; cron 2',
    ),
    needsEarlierPoll: true,
  },
  story('requested failover', 'node-dies', `${DIES}; wait 30s`, 'run failover web'),
  story(
    'failover on the last of two nodes',
    'keeper-failover',
    'boot hold of pve1 installed; boot hold of pve2 installed; as pve2; cron on pve1 pve2, 2 times; join; ' +
      'kill pve1; cron on pve2, 4 times; join',
    'run failover --node pve1 --confirm-off pve1',
    ON_PVE2,
  ),
  story('crash', 'node-dies', 'cron; crash 101', 'cron 4'),
  story('hanging service', 'hanging-service', 'cron; break web on pve1', 'cron 7'),
  story('manual stop', 'node-dies', 'cron; stop 101 by hand', 'cron 5'),
  story('manual stop of a VM', 'vm-planned-move', 'cron; stop 201 by hand', 'cron 5'),
  story(
    'manual stop before a node failure',
    'node-dies',
    'cron; stop 101 by hand; wait 20s; kill pve1',
    'cron 5',
  ),
  story('recorded manual stop', 'node-dies', 'cron; stop 101 by hand; cron', 'cron 2; kill pve1; cron 4'),
  story(
    'killed backup of a VM',
    'vm-stop-backup-killed',
    `cron; ${DUMP} vmid=201 mode=stop; wait 4s; kill the vzdump of 201`,
    'cron 5',
  ),
  story(
    'full disk of a VM',
    'vm-disk-full',
    'cron; fill local on pve1; cron 2; drain local on pve1',
    'cron 3',
  ),
  story(
    'guest under HA',
    'ha-managed',
    'api POST /cluster/ha/resources sid=ct:101 state=started; cron; break web',
    'cron 4',
  ),
  story('planned move', 'node-dies', 'cron', 'run failover web --planned --to pve3'),
  story('planned move of a VM', 'vm-planned-move', 'cron', 'run failover home --planned --to pve3'),
  story(
    'planned move of a stopped guest',
    'node-dies',
    'cron; stop 101 by hand; cron',
    'run failover web --planned --to pve3',
  ),
  story(
    'planned move behind a backup',
    'move-behind-a-backup',
    `cron; ${DUMP} vmid=110 mode=snapshot; wait 64m`,
    'run failover web --planned --to pve2',
  ),
  story(
    'planned move to a read-only server',
    'pbs-refuses-backups',
    'cron; server pbs read-only',
    'run failover web --planned --yes',
  ),
  story('return of a node', 'node-dies', RETURNS, 'cron 2'),
  story('failback', 'node-dies', `${RETURNS}; cron 2`, 'run failback web --keep-original'),
  story('failback of a VM', 'vm-failback', `${RETURNS}; cron 2`, 'run failback home --keep-original'),
  story('cleanup', 'cleanup', `${MOVED}; run backup web`, 'run cleanup web --now --yes web'),
  story(
    'cleanup of a node',
    'vm-cleanup',
    `${VM_MOVED}; run backup home`,
    'run cleanup --node pve1 --now --yes pve1',
  ),
  story(
    'refused cleanup',
    'unique-volume',
    `${RETURNS}; cron 2; run backup web`,
    'run cleanup web --now --yes web',
  ),
  story('refused adoption', 'node-dies', MOVED, 'run adopt web 101'),
  story(
    'refused restore',
    'restore-start-beside-stopped',
    'cron 2; stop 101 by hand; cron',
    'run restore web --start',
  ),
  story('pruning', 'backup-prune', 'cron', 'run backup prune web'),
  story('standby refresh', 'standby-refresh', 'cron 2; run backup web', 'run standby refresh web'),
  story('drill', 'drill', 'cron', 'run drill web'),
  story(
    'night of backups',
    'keeper-nightly',
    'cron on pve1 pve2, 1 times; join; wait 748m',
    ON_BOTH,
    ON_BOTH,
  ),
  {
    ...story(
      'request by phone',
      'phone-unplugged',
      `cron; kill pve1; ${BY_PHONE}`,
      'cron; wait 1m',
      'join; cron 2; join',
    ),
    again: `${BY_PHONE}; cron; join`.split('; '),
  },
  {
    ...story(
      'rehearsal',
      'rehearse-three-nodes',
      'api PUT /nodes/pve1/lxc/200/config onboot=0; cron; answer pve1; ' +
        'once the plug of pve1 is off: in 2m: plug pve1 on',
      'run rehearse pve1 &; cron 4; join',
      'cron 3',
    ),
    unprotected: 'games',
  },
];
