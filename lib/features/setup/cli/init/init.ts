/**
 * Generates an inventory file from a live cluster: prompts or reads the flags, verifies the certificate, surveys the
 * cluster, builds a draft, and writes it.
 */
import { InputError, FailedError, PveError, InterruptedError } from '../../../../util/errors.ts';
import { parseEndpoint } from '../../../../inventory/addresses.ts';
import { buildDraft, clusterNameOf } from '../../inventory/draft/build.ts';
import { storagesOfChoice } from '../../inventory/draft/storages.ts';
import { draftText, countReviewMarks } from '../../inventory/draft/text.ts';
import type { Draft } from '../../inventory/draft/draft.ts';
import { isValidName } from '../../inventory/draft/names.ts';
import type { Inventory, Tls } from '../../../../model/inventory/inventory.ts';
import { surveyCluster } from '../../observe/survey.ts';
import type { PveApi } from '../../../../pve/api.ts';
import { createPveClient } from '../../../../pve/client.ts';
import type { ClusterNames } from '../../../../pve/resources/survey.ts';
import { isLoginRefused, isSecondFactor } from '../../../../pve/http/tickets.ts';
import { plainText } from '../../../../util/text.ts';
import { INTERRUPTED } from '../../../../cli/terminal/prompt.ts';
import { ROOT_PAM } from '../root-password.ts';
import {
  restoreStoragesOf,
  findStandaloneNodes,
  offerNewNode,
  type StandaloneNode,
} from './standalone-nodes.ts';
import { offerBackupJob } from './backup-job.ts';
import { chooseEndpoints, type ChosenEndpoints } from './endpoints.ts';
import {
  existingInventory,
  inventoryFileFor,
  assertNewEndpoints,
  writeInventoryFile,
} from './inventory-file.ts';
import { addNewGuests, findClusterByEndpoint } from './add-guests.ts';
import { obtainLogin, type InitLogin } from './login.ts';
import { createDedicatedToken } from './privileges.ts';
import { selectStorage } from './storage.ts';
import { chooseTokenStorage } from './token.ts';
import { writeTokenFile, type TokenFile } from './token-file.ts';
import { establishTrust, type EndpointTrust } from './trust.ts';
import type { InitContext, InitFlags } from './types.ts';
import { withRemoteStorages } from '../../inventory/edit-nodes.ts';

export interface InitResult {
  readonly draft: Draft;
  readonly text: string;
  readonly reviews: number;
  /** The inventory file. */
  readonly file: string;
  /** The file of the token, when one was written. */
  readonly tokenFile: string | null;
  /** The cluster was in no inventory before. */
  readonly isNew: boolean;
}

/** For non-interactive runs. Throws an InputError that lists all missing flags. */
function requireFlags(flags: InitFlags): void {
  const missing = [
    ...(flags.endpoint.length === 0 ? ['--endpoint https://HOST:8006'] : []),
    ...(flags.token === undefined && flags.passwordFile === undefined
      ? ["--password-file FILE with root's password, or --token env:NAME or file:PATH"]
      : []),
    ...(flags.fingerprint === undefined && flags.ca === undefined && !flags.systemRoots
      ? ['--fingerprint SHA256, --ca FILE or --system-roots']
      : []),
  ];
  if (missing.length > 0)
    throw new InputError(`without a terminal, these flags are required: ${missing.join('; ')}`);
}

/** Runs `init`. Nothing is written until the very end. Throws ProxwardenErrors that explain what to do. */
export async function init(context: InitContext): Promise<InitResult> {
  try {
    return await runInit(context);
  } catch (error) {
    const { signal } = context.invocation;
    const isExplained = error instanceof InputError || error instanceof InterruptedError;
    if (signal.aborted && !isExplained) throw new InterruptedError(INTERRUPTED, { cause: error });
    throw error;
  }
}

async function runInit(context: InitContext): Promise<InitResult> {
  const { flags, dir, asker } = context;
  if (flags.cluster !== undefined && !isValidName('cluster', flags.cluster))
    throw new InputError('--cluster must be a name of letters, digits and hyphens, for example home');
  const existing = existingInventory(context);
  for (const storage of [flags.backupStorage, flags.restoreStorage])
    if (storage !== undefined && !isValidName('storage', storage))
      throw new InputError(`${plainText(storage)} is not a valid storage ID`);
  if (flags.cluster !== undefined) inventoryFileFor(flags.cluster, dir, existing);
  const given = await resolveEndpoints(context, existing);
  const known = findClusterByEndpoint(given, existing);
  if (known !== null && existing !== null) return addNewGuests(known, existing, context);
  if (asker === null) requireFlags(flags);
  const trust = await establishTrust(given[0] ?? '', context);
  const { login, names, endpoints } = await logIn(given, trust, context);
  const cluster = flags.cluster ?? clusterNameOf(names);
  const file = inventoryFileFor(cluster, dir, existing);
  const used = endpoints.list.filter(({ left }) => !left).map(({ url }) => url);
  assertNewEndpoints(used, existing);
  const others = names.cluster === null ? await findStandaloneNodes(existing, context) : [];
  const about = { cluster, used, names, endpoints, existing, login, others };
  const { draft, tokenFile, madeFile } = await surveyAndDraft(about, trust, context);
  const text = withRemoteStorages(draftText(draft), restoreStoragesOf(others, existing));
  const result = { draft, text, reviews: countReviewMarks(text), file, isNew: true };
  if (flags.dryRun) return { ...result, tokenFile: null };
  // A token that was created in the cluster is useless without the inventory file, so don't abort then.
  if (madeFile === null) context.invocation.signal.throwIfAborted();
  const rollback = tokenFile === null ? null : writeTokenFile(tokenFile);
  try {
    writeInventoryFile(file, dir, text);
  } catch (error) {
    rollback?.();
    throw error;
  }
  const [node] = draft.nodes;
  if (existing !== null && node !== undefined)
    await offerNewNode(others, { cluster, node, storage: draft.restoreStorage.storage }, existing, context);
  return { ...result, tokenFile: tokenFile?.path ?? madeFile };
}

async function resolveEndpoints(
  { flags, asker, log }: InitContext,
  existing: Inventory | null,
): Promise<string[]> {
  // Also accepts a URL copied from a browser: with a path, or with `http:`.
  const parse = (text: string): string | undefined =>
    text.includes('@')
      ? undefined
      : parseEndpoint(`https://${text.replace(/^https?:\/\//i, '').replace(/[/?#].*$/, '')}`);
  const given = flags.endpoint.map((text, index) => {
    const url = parse(text);
    // The value is not echoed, since it may be or contain root's password.
    if (url === undefined)
      throw new InputError(`value ${index + 1} of --endpoint is not an API endpoint`, {
        hint: 'use https://HOST:8006, without a user or a password',
      });
    return url;
  });
  if (given.length > 0 || asker === null) return [...new Set(given)];
  const [home, another] = Object.values(existing?.clusters ?? {});
  const known = another === undefined ? home : undefined;
  const question =
    known === undefined
      ? 'Address of one node, for example 10.0.0.11:'
      : `Address of one node, or Enter to search for new guests in ${known.name}:`;
  for (;;) {
    const answer = await asker.ask(question);
    if (answer === '' && known !== undefined) return [...known.endpoints];
    const url = parse(answer);
    if (url !== undefined) return [url];
    log('Invalid address. Enter HOST, HOST:PORT or https://HOST:PORT.');
  }
}

function createClient(
  endpoints: readonly string[],
  tls: Tls,
  { credentials }: InitLogin,
  { invocation: { runtime } }: InitContext,
) {
  const [first = ''] = endpoints;
  return createPveClient({
    cluster: new URL(first).hostname,
    endpoints,
    credentials,
    tls,
    timeoutMs: 10_000,
    runtime,
  });
}

/** Logs in, and prompts again if the token or password is rejected. */
async function logIn(
  given: readonly string[],
  trust: EndpointTrust,
  context: InitContext,
): Promise<{ login: InitLogin; names: ClusterNames; endpoints: ChosenEndpoints }> {
  const { flags, asker, log } = context;
  if (asker !== null && flags.token === undefined && flags.passwordFile === undefined)
    log(
      "ProxWarden needs a dedicated API user. Enter root's password to create one; the password is not stored. If you have already created an API token, enter the token instead.",
    );
  for (;;) {
    const login = await obtainLogin(context);
    try {
      return { login, ...(await firstContact(given, trust, login, context)) };
    } catch (error) {
      const isRefused = error instanceof PveError && (error.status === 401 || isLoginRefused(error));
      if (!isRefused || flags.token !== undefined) throw error;
      const hint = isSecondFactor(error)
        ? 'run `proxwarden init --print`, run the printed commands as root on a node, and use the token that they create'
        : error.hint;
      if (flags.passwordFile !== undefined) throw new FailedError(error.message, { hint, cause: error });
      const isTypo = login.token === null && !isSecondFactor(error);
      log(
        isTypo
          ? `${given[0] ?? ''} rejected the password of ${ROOT_PAM}.`
          : `${error.message}${hint === undefined ? '' : `; ${hint}`}`,
      );
    }
  }
}

/** Makes the first requests to the cluster, through the one endpoint that is trusted. */
async function firstContact(
  given: readonly string[],
  trust: EndpointTrust,
  login: InitLogin,
  context: InitContext,
): Promise<{ names: ClusterNames; endpoints: ChosenEndpoints }> {
  const { signal } = context.invocation;
  const api = createClient(given.slice(0, 1), trust.tls, login, context);
  try {
    const names = await api.survey.names({ signal });
    if (!names.quorate) context.log('The cluster has no quorum, so its data may be out of date.');
    const certificates = await api.survey.certificates({ signal });
    const known = {
      names,
      certificates,
      nodeBehind: (url: string) => nodeBehind(url, trust, login, certificates, context),
    };
    return { names, endpoints: await chooseEndpoints(given, known, trust, context) };
  } finally {
    await api.close();
  }
}

/** Asks which node is behind an endpoint. The cluster knows the endpoint's certificate, so the client pins that one. */
async function nodeBehind(
  url: string,
  trust: EndpointTrust,
  login: InitLogin,
  certificates: ReadonlyMap<string, string>,
  context: InitContext,
): Promise<string | null> {
  const tls: Tls =
    trust.tls.kind === 'fingerprint'
      ? { kind: 'fingerprint', sha256: [...trust.tls.sha256, ...certificates.values()] }
      : trust.tls;
  const api = createClient([url], tls, login, context);
  try {
    return (await api.endpointView(url, { signal: context.invocation.signal })).node;
  } finally {
    await api.close();
  }
}

interface DraftContext {
  readonly cluster: string;
  /** The endpoints that `init` uses. */
  readonly used: readonly string[];
  readonly names: ClusterNames;
  readonly endpoints: ChosenEndpoints;
  readonly existing: Inventory | null;
  readonly login: InitLogin;
  readonly others: readonly StandaloneNode[];
}

interface DraftResult {
  readonly draft: Draft;
  /** The file to write for a token that was entered at the prompt. */
  readonly tokenFile: TokenFile | null;
  /** The already written file of a token that `init` created. */
  readonly madeFile: string | null;
}

async function surveyAndDraft(
  about: DraftContext,
  trust: EndpointTrust,
  context: InitContext,
): Promise<DraftResult> {
  const { cluster, endpoints, existing, login, others } = about;
  const { flags, invocation, log } = context;
  const { runtime, signal } = invocation;
  const tls = trust.tls.kind === 'ca' ? trust.tls : endpoints.written;
  const api = createClient(about.used, tls, login, context);
  try {
    const ports = flags.skipPorts ? null : flags.ports;
    // Root may query guest agents, but before Proxmox VE 9 the token that it creates may not.
    const withoutAgentChecks = login.token === null && Number.parseInt(await api.version({ signal }), 10) < 9;
    const surveyed = await surveyCluster(about.names, {
      api,
      runtime,
      signal,
      ports,
      withoutAgentChecks,
      progress: log,
    });
    const backupStorage = await selectStorage('backup', surveyed, flags.backupStorage, context);
    const restoreStorage = await selectStorage('rootdir', surveyed, flags.restoreStorage, context);
    for (const problem of surveyed.problems) log(`could not read: ${problem}`);
    const storages = [backupStorage, restoreStorage].flatMap(storagesOfChoice);
    const madeFile =
      login.token === null ? await createDedicatedToken(api, { cluster, storages }, context) : null;
    const tokenStorage =
      login.token === null ? null : await chooseTokenStorage(login.token, cluster, context);
    const draft = buildDraft(surveyed, {
      cluster,
      date: new Date(runtime.clock.now()).toISOString().slice(0, 10),
      endpoints: endpoints.list,
      token: tokenStorage?.ref ?? `file:${madeFile ?? ''}`,
      tls: endpoints.written,
      pinned: endpoints.pinned,
      backupStorage,
      restoreStorage,
      taken: Object.keys(existing?.guests ?? {}),
      others: others.map((node) => `${node.cluster.name}/${node.node}`),
    });
    const asRoot = login.token === null ? (work: (root: PveApi) => Promise<void>) => work(api) : null;
    const guests = draft.containers.filter(({ mode }) => mode !== 'off');
    const { storage } = draft.backupStorage;
    await offerBackupJob(
      api,
      { cluster, inventory: existing, guests, storage, asRoot, asksPassword: false },
      context,
    );
    return { draft, tokenFile: tokenStorage?.file ?? null, madeFile };
  } finally {
    await api.close();
  }
}
