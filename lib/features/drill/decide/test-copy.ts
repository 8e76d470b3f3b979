/**
 * Decides how far a guest can be tested while its original runs: which settings rule a test out because they reach real
 * data or hardware, and which the copy omits. Pure.
 */

import type { RestoreContent } from '../../../decide/placement/disk-space.ts';
import { guestIssues } from '../../../decide/placement/guest-issues.ts';
import type { RestoreIssue, RestorePrivileges } from '../../../decide/placement/issue.ts';
import { storageForDisk } from '../../../decide/placement/mounts.ts';
import { backupOmissions } from '../../../decide/placement/omissions.ts';
import type { PlacementInput } from '../../../decide/placement/placement-input.ts';
import { layoutOn, restoreContentOf, resourceDemandOf } from '../../../decide/placement/resource-demand.ts';
import { accountOf, floorFor } from '../../../decide/space/account.ts';
import { claimsOn } from '../../../decide/space/claims.ts';
import type { ArchivedConfig, Mount } from '../../../model/cluster/guest-config.ts';
import { isDeletedFromCopy, isUsbKey } from '../../../model/cluster/resource-mappings.ts';
import { isPbsSnapshot } from '../../../model/cluster/volid.ts';
import type { ProtectedGuest, Target } from '../../../model/inventory/inventory.ts';
import { configText, listed } from '../../../util/text.ts';
import { formatSize } from '../../../util/units.ts';
import { hazardsOf } from './hazards.ts';

export interface TestCopy {
  /** The guest's entry for the copy: always restored through the API, and without node-specific resources. */
  readonly guest: ProtectedGuest;
  /** Why the guest cannot be tested; empty if it can. */
  readonly bars: readonly Pick<RestoreIssue, 'what' | 'fix'>[];
  /** Parts that the copy lacks, or has empty. */
  readonly without: readonly string[];
}

export function testCopyOf(
  guest: ProtectedGuest,
  config: ArchivedConfig,
  rights: RestorePrivileges,
): TestCopy {
  const { devices, mounts, raw } = config;
  // The root shell puts the `lxc.init` lines back before the start.
  const putBack = guest.failover.restoreVia === 'api' ? [] : ['lxc.init'];
  const given = [...[...mounts, ...devices].map(({ key }) => key), ...putBack];
  const acceptLoss = [
    ...new Set([...guest.failover.acceptLoss, ...given, ...backupOmissions(config).map(({ name }) => name)]),
  ];
  const tested: ProtectedGuest = {
    ...guest,
    failover: { ...guest.failover, restoreVia: 'api', acceptLoss, fewerCores: false },
  };
  const bars = [
    ...hazardsOf(config, rights, 'a test copy', guest.failover.acceptLoss),
    ...guestIssues(tested, config, { maySysModify: null, mayNameDisks: null }).filter(
      ({ severity }) => severity === 'blocks',
    ),
  ];
  const lines = [...new Set(raw.map(({ key }) => key))];
  return {
    guest: tested,
    bars,
    without: [
      ...mounts
        .filter(({ backup, dumped }) => !backup && !dumped)
        .map(
          ({ key, path, kind }) => `${kind === 'volume' ? 'the data of ' : ''}${key} (${configText(path)})`,
        ),
      ...devices
        .filter((device) => isUsbKey(device) || isDeletedFromCopy(device, acceptLoss))
        .map(({ key }) => key),
      ...(config.excluded ?? []).map(({ path }) => `the data of ${configText(path)}`),
      ...(lines.length === 0 ? [] : [`the raw LXC settings ${lines.join(', ')}`]),
    ],
  };
}

/**
 * Why a node lacks capacity for a background copy, or null. A failover may overcommit storage, but a test or a standby
 * must not fill a storage that others need. `copies`: how many will exist at the same time.
 */
export function capacityProblem(input: PlacementInput, target: Target, copies = 1): string | null {
  const { config, observation, reserved } = input;
  const { cluster, node } = target;
  const { failover } = layoutOn(input, target).guest;
  const unsized = (config?.mounts ?? []).filter(
    ({ kind, backup, bytes }) => kind === 'volume' && backup && !bytes,
  );
  for (const [name, sized] of Object.entries(resourceDemandOf(input, target).disks)) {
    const storage = observation.clusters[cluster]?.storages.find(
      (s) => s.node === node && s.storage === name,
    );
    const account = accountOf(storage);
    if (storage === undefined || account === null) return `the free space of ${name} is unknown`;
    const here = unsized.filter(({ key }) => storageForDisk(failover, key) === name);
    const data = unsizedVolumeBytes(here, restoreContentOf(input));
    if (data === null)
      return `${listed(here.map(({ key }) => key))} has no size limit, and its usage is unknown (\`pct resize\` sets a limit)`;
    const free = account.free - claimsOn(reserved, cluster, storage).size;
    const most = copies * (sized + data) + (here.length > 0 ? floorFor(account, 'restore') : 0);
    if (free < most)
      return `${name} has ${formatSize(Math.max(free, 0))} free, but ${copies === 1 ? "the copy's disks" : `the disks of ${copies} successive copies`} may need ${formatSize(most)}`;
  }
  return null;
}

/**
 * The data on volumes without a size, used in place of that size; null if unknown. A compressed archive's size does not
 * reveal it.
 */
function unsizedVolumeBytes(volumes: readonly Mount[], { backup, rootUsed }: RestoreContent): number | null {
  if (volumes.length === 0) return 0;
  if (backup !== null && isPbsSnapshot(backup.volid)) return backup.size;
  const isMeasured = rootUsed !== null && volumes.every(({ key }) => key === 'rootfs');
  return isMeasured ? Math.max(rootUsed, backup?.size ?? 0) : null;
}
