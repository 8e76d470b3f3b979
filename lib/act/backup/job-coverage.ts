/** Checks, when due, whether backup and replication jobs cover guests that were moved to another vmid. Read-only. */
import { findUncoveredCopies, unreadBackupsText } from '../../decide/backups/job-coverage.ts';
import { missingReplication } from '../../decide/backups/replicas.ts';
import { guestForTarget } from '../../decide/copies/clusters-and-vmids.ts';
import type { Copy } from '../../model/decision.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { GuestState } from '../../model/state/state.ts';
import type { ActContext } from '../operation/context.ts';

/** After this time an uncovered copy is checked again, because the job may have been changed. */
const RECHECK_MS = 15 * 60_000;

/**
 * Reads a cluster's jobs once if a copy there is unchecked or was not covered. An uncovered copy is reported once, and
 * stays recorded in the state until it is covered. `seen`: the clusters to check; undefined: all.
 */
export async function checkJobCoverage(context: ActContext, seen?: ReadonlySet<string>): Promise<void> {
  const moved = movedCopiesIn(context).filter(({ copy }) => seen?.has(copy.cluster) ?? true);
  const clusters = new Set(moved.filter(({ isDue }) => isDue).map(({ copy }) => copy.cluster));
  await Promise.all(
    [...clusters].map((name) =>
      checkCluster(
        context,
        name,
        moved.filter(({ copy }) => copy.cluster === name),
      ),
    ),
  );
}

interface MovedCopy {
  readonly guest: ProtectedGuest;
  readonly copy: Copy;
  readonly isDue: boolean;
}

function movedCopiesIn({ inventory, state, runtime }: ActContext): MovedCopy[] {
  const { containers } = state.read();
  const now = runtime.clock.now();
  return Object.values(inventory.guests).flatMap((guest) => {
    const record = containers[guest.name];
    const current = record?.current ?? null;
    if (guest.mode !== 'protect' || current === null || current.epoch === 0) return [];
    const { coverage } = record ?? {};
    const known = coverage != null && coverage.vmid === current.vmid;
    const isDue = !known || (coverage.problem !== null && Math.abs(now - coverage.at) >= RECHECK_MS);
    return [{ guest, copy: current, isDue }];
  });
}

/** Maps each guest to the replication job that its copy lacks, or null. Queries only clusters that can replicate. */
async function findUnreplicated(
  { apis, state, signal }: ActContext,
  cluster: string,
  moved: readonly MovedCopy[],
): Promise<ReadonlyMap<string, string | null>> {
  const api = apis.get(cluster);
  const hasZfs = Object.keys(state.read().replicas ?? {}).some((key) => key.startsWith(`${cluster}/`));
  const jobs = api === undefined || !hasZfs ? [] : await api.inspect.replicationJobs({ signal });
  if (api === undefined || jobs.length === 0) return new Map();
  const storages = await api.inspect.storages({ signal });
  return new Map(
    moved.map(({ guest, copy }) => {
      const { restoreStorage } = guestForTarget(guest, copy).failover;
      const isOnZfs = storages.some(({ storage, type }) => storage === restoreStorage && type === 'zfspool');
      return [guest.name, missingReplication({ guest, copy }, cluster, jobs, isOnZfs)];
    }),
  );
}

async function checkCluster(
  context: ActContext,
  cluster: string,
  moved: readonly MovedCopy[],
): Promise<void> {
  const { apis, runtime, signal, state, reporter } = context;
  const found = new Map<string, NonNullable<GuestState['coverage']>>();
  try {
    const jobs = (await apis.get(cluster)?.inspect.backupJobs({ signal })) ?? [];
    const gaps = findUncoveredCopies(moved, jobs);
    const unreplicated = await findUnreplicated(context, cluster, moved);
    for (const { guest, copy } of moved.filter(({ isDue }) => isDue)) {
      const gap = gaps.get(guest.name);
      const at = runtime.clock.now();
      const problems = [
        gap && `${gap.what}: \`${gap.command}\``,
        unreadBackupsText({ guest, copy }, jobs),
        unreplicated.get(guest.name),
      ].filter((problem) => typeof problem === 'string');
      found.set(guest.name, {
        vmid: copy.vmid,
        at,
        problem: problems.length === 0 ? null : problems.join('; '),
      });
    }
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    reporter.report({
      kind: 'note',
      level: 'debug',
      container: null,
      text: `cannot read which copies the backup jobs of cluster ${cluster} cover: ${messageOf(error)}`,
    });
    return;
  }
  const before = state.read().containers;
  for (const [name, { problem }] of found)
    if (problem !== null && problem !== before[name]?.coverage?.problem)
      reporter.report({ kind: 'note', level: 'warn', container: name, text: problem });
  await state.update((s) => {
    for (const [name, coverage] of found) {
      const record = s.containers[name];
      if (record !== undefined) s.containers[name] = { ...record, coverage };
    }
  });
}
