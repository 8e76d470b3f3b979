/** Checks, in the runs that need it, whether a backup job covers containers that were moved to another vmid. Reads only. */
import { uncovered } from '../../decide/backups/jobs.ts';
import type { Incarnation } from '../../model/decision.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../errors.ts';
import type { Container } from '../../model/inventory.ts';
import type { ContainerState } from '../../model/state.ts';
import type { ActContext } from '../operation/context.ts';

/** After this time an uncovered copy is checked again, since somebody may have changed the job. */
const AGAIN_MS = 15 * 60_000;

/**
 * Reads the jobs of each cluster once, if a copy there has not been checked yet or was not covered. People are told once of an
 * uncovered copy, and the state remembers it until it is covered. `seen`: only these clusters; undefined: all.
 */
export async function checkCoverage(context: ActContext, seen?: ReadonlySet<string>): Promise<void> {
  const moved = movedIn(context).filter(({ copy }) => seen?.has(copy.cluster) ?? true);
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
  readonly container: Container;
  readonly copy: Incarnation;
  readonly isDue: boolean;
}

function movedIn({ inventory, state, runtime }: ActContext): MovedCopy[] {
  const { containers } = state.read();
  const now = runtime.clock.now();
  return Object.values(inventory.containers).flatMap((container) => {
    const record = containers[container.name];
    const current = record?.current ?? null;
    if (container.mode !== 'protect' || current === null || current.epoch === 0) return [];
    const { coverage } = record ?? {};
    const known = coverage != null && coverage.vmid === current.vmid;
    const isDue = !known || (coverage.problem !== null && Math.abs(now - coverage.at) >= AGAIN_MS);
    return [{ container, copy: current, isDue }];
  });
}

async function checkCluster(
  context: ActContext,
  cluster: string,
  moved: readonly MovedCopy[],
): Promise<void> {
  const { apis, runtime, signal, state, teller } = context;
  const found = new Map<string, NonNullable<ContainerState['coverage']>>();
  try {
    const jobs = (await apis.get(cluster)?.inspect.backupJobs({ signal })) ?? [];
    const gaps = uncovered(moved, jobs);
    for (const { container, copy } of moved.filter(({ isDue }) => isDue)) {
      const gap = gaps.get(container.name);
      const at = runtime.clock.now();
      found.set(container.name, {
        vmid: copy.vmid,
        at,
        problem: gap === undefined ? null : `${gap.what}: \`${gap.command}\``,
      });
    }
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    teller.tell({
      kind: 'note',
      level: 'debug',
      container: null,
      text: `cluster ${cluster}: which copies its backup jobs cover can't be read: ${messageOf(error)}`,
    });
    return;
  }
  const before = state.read().containers;
  for (const [name, { problem }] of found)
    if (problem !== null && problem !== before[name]?.coverage?.problem)
      teller.tell({ kind: 'note', level: 'warn', container: name, text: problem });
  await state.update((s) => {
    for (const [name, coverage] of found) {
      const record = s.containers[name];
      if (record !== undefined) s.containers[name] = { ...record, coverage };
    }
  });
}
