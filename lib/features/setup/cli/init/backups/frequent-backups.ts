/**
 * `init --frequent-backups`: sets up the five-minute job. The operator creates its namespace and storage entry, since
 * they need the backup server's secrets. `init` does the rest with root's password.
 */

import { printOut } from '../../../../../cli/terminal/print.ts';
import { askYesNo } from '../../../../../cli/terminal/prompt.ts';
import { jobCommand } from '../../../../../decide/backups/job-coverage.ts';
import { FREQUENT_NAMESPACE, frequentStorageOf } from '../../../../../model/cluster/frequent-storage.ts';
import { aclCommand } from '../../../../../model/cluster/roles.ts';
import type { KnownStorage } from '../../../../../model/cluster/storage.ts';
import type { Inventory } from '../../../../../model/inventory/inventory.ts';
import type { PveApi } from '../../../../../pve/api.ts';
import { toJson } from '../../../../../tell/formats/json.ts';
import { wrapText } from '../../../../../tell/formats/wrap.ts';
import {
  BlockedError,
  InputError,
  messageOf,
  rethrowUnlessExpected,
  rethrowUnlessRequestFailed,
} from '../../../../../util/errors.ts';
import { listed } from '../../../../../util/text.ts';
import { runDiagnosis } from '../../../../doctor/cli/diagnose.ts';
import {
  FREQUENT_COMMAND,
  frequentPlanRows,
  frequentStorageCommands,
} from '../../../../doctor/decide/backups/frequent-advice.ts';
import {
  planFrequentBackups,
  type Base,
  type ClusterPlan,
  type FrequentPlan,
} from '../../../../doctor/decide/backups/frequent-plan.ts';
import { buildDoctorContext } from '../../../../doctor/decide/context.ts';
import type { DoctorFacts } from '../../../../doctor/decide/facts.ts';
import { grantMissingPrivileges, PROXWARDEN_USER } from '../access/privileges.ts';
import { storagesUsedIn, withRootClient } from '../access/update-privileges.ts';
import { askOrDecline } from '../ask.ts';
import { existingInventory } from '../inventory-file.ts';
import type { InitContext } from '../types.ts';
import { storageListInstructions, writeStorageLists } from './list-storages.ts';

const LABEL_WIDTH = 12;
const QUESTION = 'Set up the five-minute job?';

/** Throws BlockedError if no guest is suitable or a storage entry is missing, InputError, FailedError and PveError. */
export async function setUpFrequentBackups(context: InitContext, onlyPrints: boolean): Promise<void> {
  const { asker, flags, invocation, stateDir, log } = context;
  const { io } = invocation;
  const tell = (text: string): void => (io.json === true ? io.out(toJson({ text })) : printOut(io, text));
  const inventory = existingInventory(context);
  if (inventory === null)
    throw new InputError('there is no inventory yet', { hint: 'run `proxwarden init`' });
  const input = { inventory, stateDir, cluster: undefined, only: undefined };
  const { facts } = await runDiagnosis(input, invocation);
  const plan = planFrequentBackups(buildDoctorContext(inventory, facts));
  if (plan.gaining.length === 0) {
    for (const { name, why } of plan.leftOut) log(`${name} is left out: ${why}`);
    if (plan.clusters.length > 0) return tell('The five-minute job already covers all suitable guests.');
    throw new BlockedError('no guest is suitable for the five-minute job; nothing was changed');
  }
  showPlan(plan, context);
  if (onlyPrints || flags.dryRun) return printCommands(plan, context);
  if (!flags.yes && (asker === null || !(await askYesNo(asker, QUESTION, true))))
    throw new InputError('nothing was changed', asker === null ? { hint: 'confirm with --yes' } : {});
  tell(await applyPlan(plan, inventory, context));
}

/** The offer of the guided setup, which continues whatever happens. `--yes` declines it, because it has a cost. */
export async function offerFrequentJob(
  context: InitContext,
  inventory: Inventory,
  facts: DoctorFacts,
): Promise<void> {
  const { invocation, log } = context;
  const plan = planFrequentBackups(buildDoctorContext(inventory, facts));
  if (plan.gaining.length === 0) return;
  showPlan(plan, context);
  try {
    if (await askOrDecline(context, QUESTION, false)) return log(await applyPlan(plan, inventory, context));
  } catch (error) {
    rethrowUnlessExpected(error, invocation.signal);
    log(`The five-minute job is not set up: ${messageOf(error)}`);
  }
  log(`To set it up later, run \`${FREQUENT_COMMAND}\`.`);
}

function showPlan(plan: FrequentPlan, { invocation: { io }, log }: InitContext): void {
  log('\nA backup job every 5 minutes limits the data loss to about that time:');
  for (const [label, text] of frequentPlanRows(plan)) {
    const lines = wrapText(text, io.columns, ' '.repeat(LABEL_WIDTH));
    log(`${`  ${label}`.padEnd(LABEL_WIDTH)}${lines.join('\n').trimStart()}`);
  }
}

/** For an operator who does not give root's password to `init`. */
function printCommands({ clusters, lists }: FrequentPlan, { invocation: { io }, log }: InitContext): void {
  const steps = clusters.map(({ cluster: { name, facts }, bases, jobs }) => ({
    cluster: name,
    commands: [
      ...unseen(bases, facts.storages ?? []).flatMap((base) => [
        ...frequentStorageCommands(base),
        aclCommand(
          `/storage/${frequentStorageOf(base.storage)}`,
          'ProxWardenStore',
          facts.tokenId ?? PROXWARDEN_USER,
        ),
      ]),
      ...jobs.map(jobCommand),
    ],
  }));
  const edits = storageListInstructions(lists);
  if (io.json === true)
    return io.out(
      toJson({ commands: steps.flatMap(({ commands }) => commands), nodes: steps, inventory: edits }),
    );
  for (const { cluster, commands } of steps.filter((step) => step.commands.length > 0)) {
    log(`\n${runAsRootText(cluster)}`);
    io.out(commands.join('\n'));
  }
  for (const edit of edits) log(`\nIn the inventory, ${edit}.`);
}

function runAsRootText(cluster: string): string {
  return `Run these commands one at a time, as root on a node of ${cluster}. proxmox-backup-client asks for root's password on the backup server.`;
}

/** The storages below which the five-minute job has no entry among `definitions`. */
function unseen(bases: readonly Base[], definitions: readonly KnownStorage[]): Base[] {
  return bases.filter(
    (base) => !definitions.some(({ storage }) => storage === frequentStorageOf(base.storage)),
  );
}

/** The inventory is changed last, since each cluster must be able to read a storage that it lists. */
async function applyPlan(plan: FrequentPlan, inventory: Inventory, context: InitContext): Promise<string> {
  const { invocation, log } = context;
  const unready: string[] = [];
  for (const step of plan.clusters) {
    const { cluster, bases, jobs } = step;
    if (jobs.length === 0 && unseen(bases, cluster.facts.storages ?? []).length === 0) continue;
    await withRootClient(cluster.config, context, async (root) => {
      if (!(await awaitStorages(root, step, context))) return void unready.push(cluster.name);
      const storages = [
        ...storagesUsedIn(inventory, cluster.name),
        ...bases.map(({ storage }) => frequentStorageOf(storage)),
      ];
      const tokenId = cluster.facts.tokenId ?? PROXWARDEN_USER;
      await grantMissingPrivileges(root, { cluster: cluster.name, tokenId, storages }, context);
      for (const change of jobs) {
        await root.accounts.setBackupJob(change, { signal: invocation.signal });
        log(`${change.isNew ? 'Created' : 'Extended'} the backup job ${change.id}.`);
      }
    });
  }
  if (unready.length > 0)
    throw new BlockedError(`the storage of the five-minute job is not ready in ${listed(unready)}`, {
      hint: `run the commands above, then \`${FREQUENT_COMMAND}\` again`,
    });
  const files = writeStorageLists(plan.lists, inventory, context);
  return [
    ...(files.length === 0
      ? []
      : [`Changed backup.storage in ${listed(files)}. Copy that to any other ProxWarden host.`]),
    'The first backups start within 5 minutes, and read the whole disks. `proxwarden audit` then shows the measured gap.',
  ].join('\n');
}

/** Shows the missing commands until the entries work. Returns false if the operator gives up, or can't be asked. */
async function awaitStorages(root: PveApi, step: ClusterPlan, context: InitContext): Promise<boolean> {
  const { invocation, log } = context;
  for (;;) {
    const commands = await missingCommands(root, step, context);
    if (commands.length === 0) return true;
    log(`\n${runAsRootText(step.cluster.name)}`);
    for (const command of commands) invocation.io.err(command);
    if (!(await askOrDecline(context, 'Have you run them?', true))) return false;
  }
}

/** Throws BlockedError if the ID belongs to a storage on which the job would prune other backups. */
async function missingCommands(
  root: PveApi,
  { cluster, bases }: ClusterPlan,
  { invocation: { signal }, log }: InitContext,
): Promise<string[]> {
  const definitions = await root.inspect.storages({
    signal,
    settings: ['location'],
    isNeeded: (id, type) => type === 'pbs' || bases.some(({ storage }) => id === frequentStorageOf(storage)),
  });
  const commands: string[] = [];
  for (const base of bases) {
    const id = frequentStorageOf(base.storage);
    const entry = definitions.find(({ storage }) => storage === id);
    if (entry === undefined) {
      commands.push(...frequentStorageCommands(base));
      continue;
    }
    const { server, directory } = entry.location;
    const isTaken = definitions.some(
      ({ storage, location }) =>
        storage !== id && location.server === server && location.directory === directory,
    );
    if (entry.type !== 'pbs' || !directory.endsWith(`/${FREQUENT_NAMESPACE}`) || isTaken)
      throw new BlockedError(`${id} in ${cluster.name} is not a separate namespace of a backup server`, {
        hint: `remove that entry with \`pvesm remove ${id}\`, which deletes no backups, and run \`${FREQUENT_COMMAND}\` again`,
      });
    // Proxmox VE accepts an entry whose namespace does not exist.
    const { node = '' } = cluster.view?.storages.find((s) => s.storage === base.storage && s.active) ?? {};
    try {
      await root.backups(node, id, { signal });
    } catch (error) {
      rethrowUnlessRequestFailed(error, signal);
      log(`${id} cannot be read, perhaps because its namespace is missing: ${messageOf(error)}`);
      commands.push(...frequentStorageCommands(base).slice(0, 1));
    }
  }
  return commands;
}
