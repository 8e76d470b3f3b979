/**
 * Decides how far a container can be tested while its original runs: which parts the copy must not have, since it would reach
 * real data or hardware, and which it does without. Pure.
 */
import type { Container, Target } from '../../model/inventory.ts';
import type { ArchivedConfig, Mount } from '../../model/guest-config.ts';
import { isUsb } from '../../model/mappings.ts';
import { isSnapshot } from '../../model/volid.ts';
import { listed } from '../../text.ts';
import { formatSize } from '../../units.ts';
import { containerIn } from '../copies/clusters-and-vmids.ts';
import { containerIssues } from '../target/container-issues.ts';
import { reserveOf, type Content } from '../target/disk-space.ts';
import { hazardsOf } from '../target/hazards.ts';
import type { RestoreIssue, RestoreRights } from '../target/issue.ts';
import { storageFor } from '../target/mounts.ts';
import type { PlacementInput } from '../target/placement.ts';
import { contentOf, takesOf } from '../target/takes.ts';
import { diskKey } from '../target/reservations.ts';

export interface TestCopy {
  /**
   * The container's entry for the copy: it is restored by the API, whatever a failover uses, and without things that only its
   * node has.
   */
  readonly container: Container;
  /** Why the container is not tested; empty: it can be. */
  readonly bars: readonly Pick<RestoreIssue, 'what' | 'fix'>[];
  /** Parts that the copy lacks, or has empty. */
  readonly without: readonly string[];
}

export function testCopyOf(container: Container, config: ArchivedConfig, rights: RestoreRights): TestCopy {
  const { devices, mounts, raw } = config;
  const given = [...mounts, ...devices].map(({ key }) => key);
  const acceptLoss = [...given, 'lxc.mount.entry'];
  const tested: Container = {
    ...container,
    failover: { ...container.failover, restoreVia: 'api', acceptLoss },
  };
  const bars = [
    ...hazardsOf({ ...config, devices: devices.filter((one) => !isUsb(one)) }, rights, 'a test copy'),
    ...containerIssues(tested, config, { maySysModify: null, mayNameDisks: null }).filter(
      ({ severity }) => severity === 'blocks',
    ),
  ];
  const lines = [...new Set(raw.map(({ key }) => key))];
  return {
    container: tested,
    bars,
    without: [
      ...mounts
        .filter(({ kind, backup }) => kind !== 'volume' || !backup)
        .map(({ key, path, kind }) => `${kind === 'volume' ? 'the data of ' : ''}${key} (${path})`),
      ...devices.filter(isUsb).map(({ key }) => key),
      ...(lines.length === 0 ? [] : [`its raw lines ${lines.join(', ')}`]),
    ],
  };
}

/**
 * Why a node has no room for a copy that nobody needs yet, or null. A failover may hope that disks never fill up, but a test or
 * a standby must not fill a storage that others need. `copies`: how many there will be at the same time.
 */
export function roomProblem(input: PlacementInput, target: Target, copies = 1): string | null {
  const { container, config, observation, reserved } = input;
  const { cluster, node } = target;
  const { failover } = containerIn(container, cluster);
  const unsized = (config?.mounts ?? []).filter(
    ({ kind, backup, bytes }) => kind === 'volume' && backup && !bytes,
  );
  for (const [name, sized] of Object.entries(takesOf(input, target).disks)) {
    const storage = observation.clusters[cluster]?.storages.find(
      (s) => s.node === node && s.storage === name,
    );
    if (storage === undefined || storage.total === null || storage.used === null)
      return `how much room ${name} has is not known`;
    const here = unsized.filter(({ key }) => storageFor(failover, key) === name);
    const data = dataWithoutSize(here, contentOf(input));
    if (data === null)
      return `${listed(here.map(({ key }) => key))} has no size limit, and its use is not known (\`pct resize\` sets a limit)`;
    const free = storage.total - storage.used - (reserved.get(diskKey(cluster, storage)) ?? 0);
    const most = copies * (sized + data) + (here.length > 0 ? reserveOf(storage) : 0);
    if (free < most)
      return `${name} has ${formatSize(Math.max(free, 0))} free, and ${copies === 1 ? "the copy's disks" : `the disks of ${copies} copies in turn`} may take ${formatSize(most)}`;
  }
  return null;
}

/** The data on volumes without a size, which takes the place of that size; null: unknown. A compressed archive doesn't tell. */
function dataWithoutSize(volumes: readonly Mount[], { backup, rootUsed }: Content): number | null {
  if (volumes.length === 0) return 0;
  if (backup !== null && isSnapshot(backup.volid)) return backup.size;
  const isMeasured = rootUsed !== null && volumes.every(({ key }) => key === 'rootfs');
  return isMeasured ? Math.max(rootUsed, backup?.size ?? 0) : null;
}
