/** Writes the new guests of an already known cluster to a separate file, and offers what its guests still lack. */

import { existsSync } from 'node:fs';
import { connectCluster } from '../../../../cli/connect.ts';
import { askYesNo } from '../../../../cli/terminal/prompt.ts';
import { whyNobodyIsAlerted } from '../../../../decide/alert-targets.ts';
import { loadValidParts } from '../../../../inventory/load.ts';
import { nodeKey } from '../../../../model/cluster/node-key.ts';
import type { Cluster, Inventory } from '../../../../model/inventory/inventory.ts';
import type { State } from '../../../../model/state/state.ts';
import type { PveApi } from '../../../../pve/api.ts';
import { openState } from '../../../../state/store.ts';
import { InputError } from '../../../../util/errors.ts';
import { lacksPrivileges } from '../../install/privileges/plan.ts';
import { buildDraft } from '../../inventory/draft/build.ts';
import { withoutInherited } from '../../inventory/draft/inherited.ts';
import { additionalFileText, countReviewMarks } from '../../inventory/draft/text.ts';
import { surveyCluster } from '../../observe/survey.ts';
import { withRootClient, updateClusterPrivileges, storagesUsedIn } from './access/update-privileges.ts';
import { offerJoinedNodes } from './add-nodes.ts';
import { chooseAddedStorages } from './backups/added-storages.ts';
import { offerBackupJob } from './backups/backup-job.ts';
import { chooseGuests } from './chosen-guests.ts';
import { offerAlertTarget } from './devices/alerts.ts';
import { offerHeartbeat } from './devices/heartbeat.ts';
import { diagnoseSetup } from './guided/setup.ts';
import { nextInventoryFile, writeInventoryFile } from './inventory-file.ts';
import type { InitContext, InitResult } from './types.ts';

/** The inventory's cluster to which one of these endpoints belongs; null: there is none. */
export function findClusterByEndpoint(
  endpoints: readonly string[],
  existing: Inventory | null,
): Cluster | null {
  const clusters = Object.values(existing?.clusters ?? {});
  return clusters.find((cluster) => cluster.endpoints.some((each) => endpoints.includes(each))) ?? null;
}

/**
 * Writes the new guests. If there are none, it may still create a backup job for the existing ones. Throws InputError
 * if there was nothing to do.
 */
export async function addNewGuests(
  cluster: Cluster,
  inventory: Inventory,
  context: InitContext,
): Promise<InitResult> {
  const { guests } = inventory;
  const { dir, flags, invocation, log } = context;
  const { runtime, signal } = invocation;
  const listed = Object.values(guests).filter((guest) => guest.cluster === cluster.name);
  const { api, tokenId } = await connectCluster(cluster, invocation);
  try {
    const state = readExistingState(context);
    const { guests: seen } = await api.resources({ signal });
    const isWanted = chooseGuests({ cluster: cluster.name, inventory, state, guests: seen }, context);
    const before9 = Number.parseInt(await api.version({ signal }), 10) < 9;
    const granted = await api.inspect.privileges({ signal });
    if (lacksPrivileges(granted, storagesUsedIn(inventory, cluster.name), before9))
      await offerPrivileges({ ...context, flags: { ...flags, cluster: cluster.name } });
    const names = await api.survey.names({ signal });
    const hasNewNodes = await offerJoinedNodes({ cluster, inventory, api, names, state }, context);
    const surveyed = await surveyCluster(names, {
      api,
      runtime,
      signal,
      ports: flags.skipPorts ? null : flags.ports,
      isWanted,
      progress: log,
    });
    for (const problem of surveyed.problems) log(`could not read: ${problem}`);
    const { backupStorage, restoreStorage } = await chooseAddedStorages(
      surveyed,
      { cluster, inventory, tokenId },
      context,
    );
    const explicit = buildDraft(surveyed, {
      cluster: cluster.name,
      date: new Date(runtime.clock.now()).toISOString().slice(0, 10),
      endpoints: cluster.endpoints.map((url) => ({ url, note: '', left: false })),
      token: '',
      tls: cluster.tls,
      pinned: new Map(),
      restoreStorage,
      backupStorage,
      taken: Object.keys(guests),
      others: surveyed.cluster === null ? partnersOf(cluster.name, inventory) : [],
    });
    const file = nextInventoryFile(cluster.name, dir);
    const draft = withoutInherited(explicit, (bare) =>
      loadValidParts(dir, runtime, [{ file, text: additionalFileText(bare) }]),
    );
    if (flags.add !== undefined && draft.containers.length > 0)
      for (const why of draft.leftOut) log(`Left out ${why}.`);
    const { asker } = context;
    const canBeRoot = asker !== null || flags.passwordFile !== undefined;
    const offer = {
      cluster: cluster.name,
      inventory,
      guests: [
        ...listed
          .filter(({ mode }) => mode !== 'off')
          .map(({ name, vmid, backup }) => ({
            name,
            vmid: state?.containers[name]?.current?.vmid ?? vmid,
            backup,
          })),
        ...draft.containers.filter(({ mode }) => mode !== 'off'),
      ],
      storage: listed[0]?.backup.storage ?? draft.backupStorage.storage,
      asRoot: canBeRoot
        ? (work: (root: PveApi) => Promise<void>) => withRootClient(cluster, context, work)
        : null,
      asksPassword: true,
    };
    const isJobCreated = await offerBackupJob(api, offer, context);
    const hasNewTarget =
      whyNobodyIsAlerted(inventory, state) !== null &&
      (await askAgainForTarget({ cluster, draft }, inventory, context));
    const common = { draft, tokenFile: null, isNew: false };
    if (draft.containers.length === 0) {
      if (isJobCreated || hasNewNodes || hasNewTarget)
        return { ...common, text: '', reviews: 0, file: cluster.file };
      throw nothingNewError(cluster.name, draft.leftOut, state);
    }
    const text = additionalFileText(draft);
    if (!flags.dryRun) writeInventoryFile(file, dir, text);
    return { ...common, text, reviews: countReviewMarks(text), file };
  } finally {
    await api.close();
  }
}

/** Only a plain `init` at a terminal asks. The target's secret is stored beside the token. */
async function askAgainForTarget(
  {
    cluster: { credentials, file },
    draft,
  }: { readonly cluster: Cluster; readonly draft: InitResult['draft'] },
  inventory: Inventory,
  context: InitContext,
): Promise<boolean> {
  const { asker, flags } = context;
  if (asker === null || flags.yes || flags.dryRun || flags.add !== undefined || flags.endpoint.length > 0)
    return false;
  const tokenFile =
    credentials.kind === 'token' && credentials.token.kind === 'file' ? credentials.token.path : null;
  const result = { draft, file, tokenFile, isNew: false };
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

/** Null: ProxWarden has not run here yet. */
export function readExistingState({ stateDir, invocation }: InitContext): State | null {
  if (!existsSync(stateDir)) return null;
  const { clock } = invocation.runtime;
  return openState(stateDir, { clock }).read();
}

/** The operator may have interrupted the first `init`, and be running it again to resume. */
function nothingNewError(cluster: string, leftOut: readonly string[], state: State | null): InputError {
  const hints = [
    ...(state?.lastRunAt == null
      ? [
          'this host does not monitor the guests yet; run `proxwarden doctor` to check the setup, then `proxwarden install`',
        ]
      : []),
    ...(leftOut.length === 0 ? [] : [`left out: ${leftOut.join('; ')}`]),
  ];
  return new InputError(
    `found no new guest to add in ${cluster}; nothing was written`,
    hints.length === 0 ? {} : { hint: hints.join('; ') },
  );
}

/** Offers to grant missing privileges, since a newer version may need more than an earlier one. */
async function offerPrivileges(context: InitContext): Promise<void> {
  const { asker, flags, log } = context;
  log(`The token of ${flags.cluster ?? ''} lacks privileges that this version needs.`);
  if (asker === null || flags.dryRun) log('To grant them, run `proxwarden init --rights`.');
  else if (await askYesNo(asker, "Grant them now, with root's password?", true))
    log(await updateClusterPrivileges(context));
}
