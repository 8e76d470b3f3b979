import { configMove, facts, locks, midBackup, minority, orphans } from './replay-faults.ts';
import { firstContainer, joined, partition, quorumLost } from './replay-first.ts';
import { guardedOrphans, guards } from './replay-ha.ts';
import { lifecycle, privileges, restoreOptions, standalone } from './replay-life.ts';
import {
  backups9,
  CRM,
  basics9,
  dangers9,
  cutAndHealed9,
  death9,
  isolatedCopy9,
  newKeys9,
  otherWays9,
  power9,
  privileges9,
  staleLock9,
} from './replay-nine.ts';
import * as pbs from './replay-pbs.ts';
import * as storage from './replay-storage.ts';
import * as vmFaults from './replay-vm-faults.ts';
import * as vmIncidents from './replay-vm-incidents.ts';
import * as vms from './replay-vm.ts';
import { oneVote9, qdevice9, twoNodes9 } from './replay-votes.ts';
import type { Part } from './replay.ts';

/** Whole files that can't be replayed, with the reasons. The count says how many entries they have. */
export const LEFT_OUT: Readonly<Record<string, string>> = {
  '8/07-privileges-matrix': 'a table of results, compared in lab-privileges.test.ts',
  '8/07-privileges-matrix-2': 'a table of results, compared in lab-privileges.test.ts',
  '8/17-isolated-boot': 'a shell command or timeline, not an API request',
  '9/09-guard-and-partition': CRM,
  '9/11-active-lrm-partition-watchdog-reset': CRM,
  '9/12-unmigrated-ha-groups-and-storage-fence': 'a cluster whose HA groups were not migrated yet',
  '9/13-crm-master-with-only-an-inert-guard-loses-quorum': CRM,
  '9/15-disarmed-ha-and-the-guard': CRM,
  '9/21-drill-console-dhcp-bridge': 'consoles, DHCP and bridges of isolated copies',
  '9/23-drill-privileges': 'endpoint not in the lab: pools, consoles, roles',
  '9/24-warm-standby': 'endpoint not in the lab: pools',
  '9/25-wakeonlan-vzdump-defaults-options':
    'endpoint not in the lab: wakeonlan, cluster options, vzdump defaults',
  '9/26-drill-harm-tokens-node-death': 'endpoint not in the lab: pools',
  '9/28-drill-real-distributions-link-down': 'distribution images that the lab lacks',
  'pbs/06-verification': 'depends on jobs that the backup server started',
  '8/18-warm-standby': 'only the results were recorded, not the requests',
};

/** All replayed parts. */
export const PARTS: Readonly<Record<string, Part>> = {
  standalone,
  firstContainer,
  joined,
  lifecycle,
  privileges,
  configMove,
  minority,
  locks,
  orphans,
  guards,
  guardedOrphans,
  restoreOptions,
  facts,
  midBackup,
  partition,
  quorumLost,
  basics9,
  backups9,
  death9,
  otherWays9,
  privileges9,
  newKeys9,
  dangers9,
  staleLock9,
  power9,
  cutAndHealed9,
  isolatedCopy9,
  twoNodes9,
  oneVote9,
  qdevice9,
  ...pbs,
  ...storage,
  ...vms,
  ...vmFaults,
  ...vmIncidents,
};
