/** Writes the new guests of an already known cluster to a separate file, and offers what its guests still lack. */

import { connectCluster } from '../../../../cli/connect.ts';
import { whyNobodyIsAlerted } from '../../../../decide/alert-targets.ts';
import { loadValidParts } from '../../../../inventory/load.ts';
import { nodeKey } from '../../../../model/cluster/node-key.ts';
import type { Cluster, Inventory } from '../../../../model/inventory/inventory.ts';
import type { PveApi } from '../../../../pve/api.ts';
import { InputError } from '../../../../util/errors.ts';
import { listed } from '../../../../util/text.ts';
import { buildDraft, exclusionReason } from '../../inventory/draft/build.ts';
import { withoutInherited } from '../../inventory/draft/inherited.ts';
import { storagesOfChoice } from '../../inventory/draft/storages.ts';
import { additionalFileText, countReviewMarks } from '../../inventory/draft/text.ts';
import { surveyCluster } from '../../observe/survey.ts';
import { grantMissingPrivileges } from './access/privileges.ts';
import { storagesUsedIn, withRootClient } from './access/update-privileges.ts';
import { joinedNodeChanges, unlistedNodes } from './add-nodes.ts';
import { askOrDecline } from './ask.ts';
import { chooseAddedStorages } from './backups/added-storages.ts';
import { offerBackupJob } from './backups/backup-job.ts';
import { offerBackupCopies } from './backups/copies.ts';
import { chooseGuests } from './chosen-guests.ts';
import { isRootIn } from './connect/local-root.ts';
import { offerAlertTarget } from './devices/alerts.ts';
import { secretPlaceOf } from './devices/device-entry.ts';
import { offerHeartbeat } from './devices/heartbeat.ts';
import { readExistingState } from './existing-state.ts';
import { diagnoseSetup } from './guided/setup.ts';
import { nextInventoryFile, writeInventoryFile } from './inventory-file.ts';
import { offerPrivileges, withKnownCluster, type KnownCluster } from './later/known-cluster.ts';
import { applyChanges, type Change } from './plan.ts';
import type { InitContext, InitResult } from './types.ts';

/** The inventory's cluster to which one of these endpoints belongs; null: there is none. */
export function findClusterByEndpoint(
  endpoints: readonly string[],
  existing: Inventory | null,
): Cluster | null {
  const clusters = Object.values(existing?.clusters ?? {});
  return clusters.find((cluster) => cluster.endpoints.some((each) => endpoints.includes(each))) ?? null;
}

export interface NewGuests {
  readonly result: InitResult;
  /** Empty: there is no new guest. */
  readonly changes: readonly Change[];
  /** Those that the guests name themselves. */
  readonly storages: readonly string[];
  readonly unread: readonly string[];
}

/** `leftOut`: the nodes that must not become targets. `taken`: names besides those in the inventory. */
export async function planNewGuests(
  known: KnownCluster,
  {
    leftOut = [],
    taken = [],
  }: { readonly leftOut?: readonly string[]; readonly taken?: readonly string[] } = {},
): Promise<NewGuests> {
  const { context, cluster, inventory, api, names } = known;
  const { dir, flags, invocation, log } = context;
  const { runtime, signal } = invocation;
  const isWanted = chooseGuests({ ...known, cluster: cluster.name }, context);
  const ports = flags.skipPorts ? null : flags.ports;
  const nodes = names.nodes.filter(({ name }) => !leftOut.includes(name));
  const surveyed = await surveyCluster(
    { ...names, nodes },
    { api, runtime, signal, ports, isWanted, progress: log },
  );
  for (const problem of surveyed.problems) log(`could not read: ${problem}`);
  const choices = await chooseAddedStorages(surveyed, known);
  const explicit = buildDraft(surveyed, {
    ...choices,
    cluster: cluster.name,
    date: new Date(runtime.clock.now()).toISOString().slice(0, 10),
    endpoints: cluster.endpoints.map((url) => ({ url, note: '', left: false })),
    token: '',
    tls: cluster.tls,
    pinned: new Map(),
    taken: [...Object.keys(inventory.guests), ...taken],
    others: surveyed.cluster === null ? partnersOf(cluster.name, inventory) : [],
  });
  const file = nextInventoryFile(cluster.name, dir);
  const draft = withoutInherited(explicit, (bare) =>
    loadValidParts(dir, runtime, [{ file, text: additionalFileText(bare) }]),
  );
  const common = { draft, tokenFile: null, isNew: false };
  const unread = surveyed.guests.flatMap(({ problem, ...guest }) =>
    problem === null || exclusionReason({ ...guest, problem: null }) !== null ? [] : [problem],
  );
  if (draft.containers.length === 0)
    return {
      result: { ...common, text: '', reviews: 0, file: cluster.file },
      changes: [],
      storages: [],
      unread,
    };
  const text = additionalFileText(draft);
  const added = listed(
    draft.containers.map(({ name }) => name),
    20,
  );
  return {
    result: { ...common, text, reviews: countReviewMarks(text), file },
    changes: [{ text: `add ${added} to the inventory`, apply: () => writeInventoryFile(file, dir, text) }],
    storages: [choices.backupStorage, choices.restoreStorage].flatMap(({ byGuest }) =>
      [...(byGuest?.values() ?? [])].flatMap((each) => storagesOfChoice({ ...each, review: null })),
    ),
    unread: [...unread, ...surveyed.problems],
  };
}

/** For `--add` and `--endpoint`, which write the new guests without a plan. Throws InputError if there was nothing to do. */
export function addNewGuests(
  cluster: Cluster,
  inventory: Inventory,
  context: InitContext,
): Promise<InitResult> {
  const { flags, log } = context;
  return withKnownCluster(cluster, inventory, context, async (first) => {
    const known = await offerPrivileges(first);
    const { result, changes, storages: own } = await planNewGuests(known);
    const { leftOut } = result.draft;
    const hasNewNodes = await offerJoinedNodes(known);
    if (known.allStorages != null) {
      const storages = [...storagesUsedIn(inventory, cluster.name), ...own];
      await withRootClient(cluster, context, (root) =>
        grantMissingPrivileges(root, { cluster: cluster.name, tokenId: known.tokenId, storages }, context),
      );
    }
    if (flags.add !== undefined && changes.length > 0) for (const why of leftOut) log(`Left out ${why}.`);
    const hasMore = await offerWhatGuestsLack(cluster, inventory, result, context);
    if (changes.length === 0 && !hasNewNodes && !hasMore) {
      const hints = [
        ...resumeHints(context),
        ...(leftOut.length === 0 ? [] : [`left out: ${leftOut.join('; ')}`]),
      ];
      throw new InputError(
        `found no new guest to add in ${cluster.name}; nothing was written`,
        hints.length === 0 ? {} : { hint: hints.join('; ') },
      );
    }
    if (!flags.dryRun) await applyChanges(changes, context);
    return result;
  });
}

/** Returns whether the inventory has changed. */
async function offerJoinedNodes(known: KnownCluster): Promise<boolean> {
  const { context, cluster } = known;
  const { flags, log } = context;
  const joined = await unlistedNodes(known);
  if (joined.length === 0) return false;
  const nodes = listed(joined.map(({ name }) => name));
  log(`The inventory of ${cluster.name} lacks ${nodes}.`);
  if (flags.dryRun) return false;
  if (!flags.yes && !(await askOrDecline(context, `Use ${nodes} for failovers?`, true))) {
    log('To change that, run `proxwarden init` at a terminal, or with --yes.');
    return false;
  }
  await applyChanges(await joinedNodeChanges(known, joined), context);
  log(`Added ${nodes}, with manual fencing. Run \`proxwarden init\` without flags to see what is left.`);
  return true;
}

/** Offers a backup job, the copying of backups and an alert target, if they are missing. Returns whether any was added. */
export async function offerWhatGuestsLack(
  cluster: Cluster,
  inventory: Inventory,
  { draft }: InitResult,
  context: InitContext,
): Promise<boolean> {
  const { asker, flags, invocation } = context;
  const state = readExistingState(context);
  const entries = Object.values(inventory.guests).filter((guest) => guest.cluster === cluster.name);
  const canBeRoot = asker !== null || flags.passwordFile !== undefined;
  const offer = {
    cluster: cluster.name,
    inventory,
    guests: [
      ...entries
        .filter(({ mode }) => mode !== 'off')
        .map(({ name, vmid, backup }) => ({
          name,
          vmid: state?.containers[name]?.current?.vmid ?? vmid,
          backup,
        })),
      ...draft.containers.filter(({ mode }) => mode !== 'off'),
    ],
    storage: entries[0]?.backup.storage ?? draft.backupStorage.storage,
    asRoot: canBeRoot
      ? (work: (root: PveApi) => Promise<void>) => withRootClient(cluster, context, work)
      : null,
    asksPassword: !isRootIn(cluster),
  };
  const { api } = await connectCluster(cluster, invocation);
  let hasNewJob: boolean;
  try {
    hasNewJob = await offerBackupJob(api, offer, context);
  } finally {
    await api.close();
  }
  const hasNewCopies =
    cluster.shell?.kind === 'local' &&
    (await offerBackupCopies(await diagnoseSetup(context, undefined), context));
  const hasNewTarget =
    whyNobodyIsAlerted(inventory, state) !== null && (await askAgainForTarget(cluster, inventory, context));
  return hasNewJob || hasNewCopies || hasNewTarget;
}

/** Only a plain `init` at a terminal asks. The target's secret is stored beside the token. */
async function askAgainForTarget(
  cluster: Cluster,
  inventory: Inventory,
  context: InitContext,
): Promise<boolean> {
  const { asker, flags } = context;
  if (asker === null || flags.yes || flags.dryRun || flags.add !== undefined || flags.endpoint.length > 0)
    return false;
  const result = { ...secretPlaceOf(cluster), file: cluster.file, isNew: false };
  if (!(await offerAlertTarget(result, inventory, context))) return false;
  for (const line of await offerHeartbeat({ context, result }, await diagnoseSetup(context, undefined)))
    context.log(line);
  return true;
}

/** The nodes outside a stand-alone node that take its guests, or whose guests it takes: `pve2/pve2`. */
function partnersOf(cluster: string, { guests }: Inventory): string[] {
  const targets = Object.values(guests)
    .filter((guest) => guest.cluster === cluster || guest.nodes.some((target) => target.cluster === cluster))
    .flatMap(({ nodes }) => nodes.filter((target) => target.cluster !== cluster));
  return [...new Set(targets.map(nodeKey))];
}

/** The operator may have interrupted the first `init`, and be running it again to resume. */
export function resumeHints(context: InitContext): string[] {
  return readExistingState(context)?.lastRunAt == null
    ? [
        'this host does not monitor the guests yet; run `proxwarden doctor` to check the setup, then `proxwarden install`',
      ]
    : [];
}
