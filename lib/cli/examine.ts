/** Looks at everything that a failover needs, for `doctor` and `report`. Reads only. */
import { diagnose, type Diagnosis } from '../decide/doctor/diagnose.ts';
import type { Facts } from '../decide/doctor/facts.ts';
import { messageOf, ProxwardenError } from '../errors.ts';
import type { Cluster, Inventory } from '../model/inventory.ts';
import { examine, type Access } from '../observe/doctor/examine.ts';
import { runnerFacts } from '../observe/doctor/runner-facts.ts';
import { emptyState } from '../model/state.ts';
import { openOperations } from '../state/operations.ts';
import { readDrilled } from '../state/drilled.ts';
import { readStandbys } from '../state/standbys.ts';
import { openState } from '../state/store.ts';
import type { Invocation } from './command.ts';
import { connectTo } from './connect.ts';

export interface LookInput {
  readonly inventory: Inventory;
  /** The state folder. An unreadable state is a finding, and counts as empty. */
  readonly stateDir: string;
  /** `--cluster`. */
  readonly cluster: string | undefined;
  /** Only these containers; undefined: all. */
  readonly only: ReadonlySet<string> | undefined;
}

/** Returns the facts and the findings about them. A cluster without usable credentials is a finding. */
export async function lookClosely(
  { inventory, stateDir, cluster, only }: LookInput,
  invocation: Invocation,
): Promise<{ readonly facts: Facts; readonly diagnosis: Diagnosis }> {
  const { runtime, signal } = invocation;
  const wanted = new Set(
    only === undefined
      ? Object.keys(inventory.clusters)
      : [
          ...(cluster === undefined ? [] : [cluster]),
          ...[...only].flatMap((name) => inventory.containers[name]?.cluster ?? []),
        ],
  );
  const access = new Map<string, Access>();
  for (const one of Object.values(inventory.clusters))
    if (wanted.has(one.name)) access.set(one.name, await open(one, invocation));
  let runner = runnerFacts(stateDir);
  let state = emptyState();
  let drilled: Facts['drilled'];
  let drilling: Facts['drilling'];
  let journals: Facts['journals'];
  let standbys: Facts['standbys'];
  try {
    const store = openState(stateDir, { clock: runtime.clock });
    state = store.read();
    drilled = readDrilled(stateDir);
    standbys = readStandbys(stateDir);
    const [operations = [], refreshes = [], drills = [], rehearsals = []] = (
      ['operations', 'standbys', 'drills', 'rehearsals'] as const
    ).map((folder) => openOperations(stateDir, { clock: runtime.clock, folder }).list().operations);
    drilling = [...refreshes, ...drills, ...rehearsals].flatMap(({ status, data }) =>
      status === 'running' ? (data.rehearsal?.vmids ?? data.vmid ?? []) : [],
    );
    journals = [...operations, ...refreshes, ...drills];
    if (runner.stateFs.kind !== 'refused') store.assertWritable();
  } catch (error) {
    if (!(error instanceof ProxwardenError)) throw error;
    runner = { ...runner, stateProblem: messageOf(error) };
  }
  try {
    const facts = await examine({
      inventory,
      state,
      drilled,
      drilling,
      standbys,
      journals,
      access,
      runner,
      runtime,
      signal,
      only,
    });
    return { facts, diagnosis: diagnose(inventory, facts, only) };
  } finally {
    await Promise.all([...access.values()].flatMap((one) => ('api' in one ? [one.api.close()] : [])));
  }
}

async function open(cluster: Cluster, invocation: Invocation): Promise<Access> {
  try {
    return await connectTo(cluster, invocation);
  } catch (error) {
    if (!(error instanceof ProxwardenError)) throw error;
    return { problem: { text: messageOf(error), fix: error.hint ?? null } };
  }
}
