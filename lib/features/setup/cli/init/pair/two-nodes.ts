/** Sets up two stand-alone nodes in one run: their backup storages, tokens, backup jobs and inventory files. */

import { nodeKey } from '../../../../../model/cluster/node-key.ts';
import type { Inventory } from '../../../../../model/inventory/inventory.ts';
import type { PveApi } from '../../../../../pve/api.ts';
import { isLocalhost, isLoopback } from '../../../../../util/address.ts';
import { BlockedError, InputError } from '../../../../../util/errors.ts';
import { hostIn } from '../../../../../util/url.ts';
import { storageInstructions } from '../../../install/pair-storage-text.ts';
import { buildDraft, clusterNameOf } from '../../../inventory/draft/build.ts';
import type { DraftCanary, StorageChoice } from '../../../inventory/draft/draft.ts';
import {
  backupPlanOf,
  affectsPair,
  chooseTargets,
  otherOf,
  storesOf,
  withRestoreStoragesOn,
  type Member,
  type Store,
} from '../../../inventory/draft/pair-storages.ts';
import { chooseStorage, storagesOfChoice } from '../../../inventory/draft/storages.ts';
import { countReviewMarks, draftText } from '../../../inventory/draft/text.ts';
import { planTokens } from '../access/privileges.ts';
import type { ObtainedToken } from '../access/token.ts';
import { askOrDecline } from '../ask.ts';
import { offerBackupJob } from '../backups/backup-job.ts';
import { draftBasis, makeContact, openClient, surveyContact, type Contact } from '../connect/contact.ts';
import { assertNewEndpoints, inventoryFileFor, writeNewFiles } from '../inventory-file.ts';
import type { InitContext, InitResult } from '../types.ts';

interface Connection {
  readonly cluster: string;
  readonly contact: Contact;
  readonly api: PveApi;
}
type Node = Connection & Member;

interface Backups {
  readonly nodes: readonly [Node, Node];
  readonly stores: readonly Store[];
  readonly targets: ReadonlyMap<Member, Store>;
}

const HEARTBEAT_ADVICE =
  'Recommended: add a heartbeat, since ProxWarden cannot alert you while it is down or offline. Set `heartbeat: { url: URL }` to a monitor such as healthchecks.io.';
const THIRD_COPY_ADVICE =
  'Recommended: keep a third copy of the backups that neither node can delete, such as a backup server that pulls them. Root on either node can become root on both, and delete every backup.';

/** `peer`: the endpoint of the second node. Changes nothing until both nodes have a backup storage. */
export async function initTwoNodes(
  first: Contact,
  {
    cluster,
    existing,
    peer,
  }: { readonly cluster: string; readonly existing: Inventory | null; readonly peer: string },
  context: InitContext,
): Promise<InitResult> {
  const second = await contactPeer(first, peer, context);
  assertNewEndpoints(second.used, existing);
  const name = clusterNameOf(second.names);
  const peerCluster = name === cluster ? `${name}-2` : name;
  inventoryFileFor(peerCluster, context.dir, existing);
  const [api, peerApi] = [openClient(first, context), openClient(second, context)];
  try {
    const backups = await awaitBackupStorages(
      { cluster, contact: first, api },
      { cluster: peerCluster, contact: second, api: peerApi },
      context,
    );
    return await setUp(backups, existing, context);
  } finally {
    await Promise.all([api.close(), peerApi.close()]);
  }
}

/** Throws InputError unless the two are different stand-alone nodes. */
async function contactPeer(first: Contact, endpoint: string, context: InitContext): Promise<Contact> {
  const { flags } = context;
  const refuseCluster = ({ names, used }: Contact): void => {
    if (names.cluster !== null)
      throw new InputError(
        `${used[0] ?? ''} is in a cluster, so it cannot be one of two stand-alone nodes; nothing was changed`,
        {
          hint: 'run `proxwarden init` once for each, without a second node',
        },
      );
  };
  refuseCluster(first);
  const own = {
    fingerprint: flags.peerFingerprint,
    token: flags.peerToken,
    passwordFile: flags.peerPasswordFile,
    ca: undefined,
  };
  const second = await makeContact([endpoint], { ...context, flags: { ...flags, ...own } });
  refuseCluster(second);
  const [a, b] = [first, second].map(
    ({ names: { nodes } }) => `${nodes[0]?.name ?? ''} ${nodes[0]?.ip ?? ''}`,
  );
  if (a === b)
    throw new InputError(`${endpoint} is the first node again; nothing was changed`, {
      hint: 'run `proxwarden init`, and enter the address of the other node',
    });
  return second;
}

async function surveyNode(connection: Connection, context: InitContext): Promise<Node> {
  const { api, contact } = connection;
  const { runtime, signal } = context.invocation;
  const { name = '', ip = null } = contact.names.nodes[0] ?? {};
  const { cidrs, gateways } = await api.survey.nodeNetwork(name, { signal });
  const surveyed = await surveyContact(api, contact, context, { gateways });
  const storages = await api.inspect.storages({
    signal,
    settings: ['shared', 'location', 'encryptionKey'],
    isNeeded: (id) => affectsPair(id, surveyed),
  });
  const definitions = await Promise.all(
    storages.map(async (definition) => {
      const { server } = definition.location;
      return { ...definition, address: server && ((await runtime.route?.(server))?.address ?? server) };
    }),
  );
  const reached = contact.used.map(hostIn).filter((host) => !isLoopback(host));
  const addresses = [...reached, ip ?? [], ...cidrs.map((cidr) => cidr.replace(/\/.*/, ''))].flat();
  return { ...connection, addresses, surveyed, definitions };
}

/** Surveys both nodes until each has a storage for its backups, so that nobody has to log in again. */
async function awaitBackupStorages(
  first: Connection,
  second: Connection,
  context: InitContext,
): Promise<Backups> {
  const { flags, invocation, log } = context;
  for (;;) {
    const nodes = await Promise.all([surveyNode(first, context), surveyNode(second, context)]);
    const stores = storesOf(nodes);
    const targets = chooseTargets(stores, nodes, flags.backupStorage);
    const lacking = nodes.filter((node) => !targets.has(node));
    if (lacking.length === 0) return { nodes, stores, targets };
    const instructions = lacking.flatMap((node) => storageInstructions(node, nodes, stores));
    for (const { text, commands } of new Map(
      instructions.map((each) => [each.text + each.commands.join(), each]),
    ).values()) {
      log(`\n${text}`);
      // Not wrapped, so that they can be pasted.
      for (const command of commands) invocation.io.err(`  ${command}`);
    }
    log('');
    if (!(await askOrDecline(context, 'Do that in another terminal. Check again?', true)))
      throw new BlockedError(
        `no backup storage would survive the failure of ${lacking.map(({ cluster }) => cluster).join(' or ')}; nothing was changed`,
        { hint: 'add the storages as shown above, then run `proxwarden init` again' },
      );
  }
}

async function setUp(
  { nodes, stores, targets }: Backups,
  existing: Inventory | null,
  context: InitContext,
): Promise<InitResult> {
  const { flags, dir, log } = context;
  const restoreOf = ({ surveyed }: Member): StorageChoice =>
    chooseStorage(surveyed, 'rootdir', flags.restoreStorage);
  const plans = nodes.map((node) => {
    const other = otherOf(nodes, node);
    const restoreStorage = withRestoreStoragesOn(other, node, restoreOf(node), restoreOf(other).storage);
    return { node, other, restoreStorage, ...backupPlanOf(node, nodes, stores, targets) };
  });
  log('');
  for (const { node, choice } of plans) log(`The backups of ${node.cluster} belong on ${choice.storage}.`);
  const tokenOf = await planTokens(
    plans.map(({ node: { cluster, api, contact }, choice, restoreStorage }) => {
      const forCopies = plans.flatMap((plan) =>
        [plan.restoreStorage, ...(plan.restoreStorage.byGuest?.values() ?? [])].map(
          ({ storage, inClusters }) =>
            plan.node.cluster === cluster ? storage : (inClusters?.[cluster] ?? storage),
        ),
      );
      const storages = [...[choice, restoreStorage].flatMap(storagesOfChoice), ...forCopies];
      return { cluster, api, login: contact.login, storages: [...new Set(storages)].toSorted() };
    }),
    context,
  );
  const results: (InitResult & { readonly token: ObtainedToken })[] = [];
  for (const { node, other, choice, restoreStorage, surviving, serverVmid } of plans) {
    const { cluster, api, contact, surveyed } = node;
    const token = await tokenOf(cluster);
    const draft = buildDraft(
      { ...surveyed, canaries: independentCanaries(nodes) },
      {
        ...draftBasis(contact, context),
        cluster,
        token: token.ref,
        backupStorage: choice,
        restoreStorage,
        taken: [
          ...Object.keys(existing?.guests ?? {}),
          ...results.flatMap((result) => result.draft.containers.map(({ name }) => name)),
        ],
        others: other.surveyed.nodes.map(({ name }) => nodeKey({ cluster: other.cluster, node: name })),
      },
    );
    const guests = draft.containers.filter(({ mode }) => mode !== 'off');
    const asRoot = contact.login.token === null ? (work: (root: PveApi) => Promise<void>) => work(api) : null;
    const job = { storage: choice.storage, pair: { surviving, serverVmid }, asRoot, asksPassword: false };
    await offerBackupJob(api, { cluster, inventory: existing, guests, ...job }, context);
    const text = draftText(draft);
    const file = inventoryFileFor(cluster, dir, existing);
    const tokenFile = flags.dryRun ? null : token.path;
    results.push({ draft, text, reviews: countReviewMarks(text), file, isNew: true, token, tokenFile });
  }
  if (!flags.dryRun) writeNewFiles(results, context);
  const [first, peer] = results.map(({ token: _token, ...result }) => result);
  if (first === undefined || peer === undefined) throw new RangeError('a pair has two nodes');
  return {
    ...first,
    peer,
    advice: [...(existing?.heartbeat == null ? [HEARTBEAT_ADVICE] : []), THIRD_COPY_ADVICE],
  };
}

/** A canary that fails with a node would make that failure look like a fault of the ProxWarden host's network. */
function independentCanaries(nodes: readonly Member[]): DraftCanary[] {
  const hosted = nodes.flatMap(({ addresses, surveyed: { guests }, definitions }) => [
    ...addresses,
    ...guests.flatMap((guest) => guest.addresses),
    ...definitions.flatMap(({ storage, address, location: { server } }) =>
      addresses.includes(address ?? '') ||
      isLocalhost(server ?? '') ||
      guests.some(({ serves }) => serves?.includes(storage))
        ? (server ?? [])
        : [],
    ),
  ]);
  const all = nodes
    .flatMap(({ surveyed }) => surveyed.canaries)
    .filter(({ host = '' }) => !hosted.includes(host));
  return [...new Map(all.map((each) => [each.canary, each])).values()];
}
