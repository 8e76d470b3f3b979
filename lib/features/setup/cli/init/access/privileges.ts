/**
 * Creates ProxWarden's dedicated user in a cluster, with its roles, pool and token. Shows the plan, asks for
 * confirmation, and applies it as root.
 */

import { rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { askYesNo } from '../../../../../cli/terminal/prompt.ts';
import { tokenTerms } from '../../../../../model/cluster/policies.ts';
import type { OptionalRoles } from '../../../../../model/cluster/roles.ts';
import type { PveApi } from '../../../../../pve/api.ts';
import { InputError, InterruptedError } from '../../../../../util/errors.ts';
import { groupBy } from '../../../../../util/lists.ts';
import { listed, plainText } from '../../../../../util/text.ts';
import { applyPrivilegePlan, readAccessConfig } from '../../../install/privileges/apply.ts';
import { recordCreatedResources } from '../../../install/privileges/created-resources.ts';
import {
  extendsExistingAccess,
  isEmptyPrivilegePlan,
  planPrivileges,
  type PrivilegePlan,
} from '../../../install/privileges/plan.ts';
import { privilegePlanText } from '../../../install/privileges/text.ts';
import { zonesInUse } from '../../../observe/sdn-zones.ts';
import { withSpreadDisks } from '../../../observe/spread-disks.ts';
import type { InitLogin } from '../connect/login.ts';
import { PLAN_QUESTION } from '../plan.ts';
import type { InitContext } from '../types.ts';
import {
  defaultTokenPath,
  freeTokenPath,
  readStoredToken,
  resolveTokenPath,
  reserveTokenFile,
  storeToken,
} from './token-file.ts';
import { chooseTokenStorage, type ObtainedToken } from './token.ts';

/** ProxWarden's user in the cluster. */
export const PROXWARDEN_USER = 'proxwarden@pve';

export interface TokenRequest {
  readonly cluster: string;
  /** The client of `login`. */
  readonly api: PveApi;
  readonly login: InitLogin;
  readonly storages: readonly string[];
}

interface TokenPlan {
  readonly plan: PrivilegePlan;
  readonly path: string;
}

/**
 * Plans a dedicated token for each login as root, and asks once for all of them. Returns the function that provides a
 * cluster's token. Throws InputError if the operator declines.
 */
export async function planTokens(
  requests: readonly TokenRequest[],
  context: InitContext,
  confirm = confirmPlans,
): Promise<(cluster: string) => Promise<ObtainedToken>> {
  const { tokenFile } = context.flags;
  const given = tokenFile === undefined ? undefined : resolveTokenPath(tokenFile, context);
  const plans = new Map<string, TokenPlan>();
  for (const [index, request] of requests.entries()) {
    const path =
      given === undefined || index === 0 ? given : join(dirname(given), `${request.cluster}.token`);
    if (request.login.token === null) plans.set(request.cluster, await planToken(request, path, context));
  }
  await confirm(
    [...plans].map(([cluster, { plan }]) => ({ cluster, plan })),
    context,
  );
  return async (cluster) => {
    const request = requests.find((each) => each.cluster === cluster);
    const planned = plans.get(cluster);
    if (request?.login.token != null) return chooseTokenStorage(request.login.token, cluster, context);
    if (request === undefined || planned === undefined)
      throw new RangeError(`no token is planned for ${cluster}`);
    if (!context.flags.dryRun) await createToken(planned, request, context);
    return { ref: `file:${planned.path}`, path: planned.path, unwritten: null, isCreated: true };
  };
}

/** A token from an earlier `init` is reused if its file still contains the secret. */
async function planToken(
  { api: root, cluster, storages }: TokenRequest,
  givenPath: string | undefined,
  { dir, invocation: { runtime, signal } }: InitContext,
): Promise<TokenPlan> {
  const [existing, policies] = await Promise.all([
    readAccessConfig(root, signal),
    root.inspect.policies({ signal }),
  ]);
  const defaultPath = givenPath ?? defaultTokenPath(cluster, dir);
  const storedToken = readStoredToken(defaultPath);
  const known =
    storedToken !== null &&
    existing.users.get(storedToken.user)?.some(({ name }) => name === storedToken.name) === true;
  const plan = planPrivileges(
    {
      user: known ? storedToken.user : PROXWARDEN_USER,
      token: known ? storedToken.name : null,
      terms: tokenTerms(policies.token, runtime.clock.now()),
      ...(await withSpreadDisks(root, { storages }, signal)),
      zones: await zonesInUse(root, signal),
    },
    existing,
  );
  return { plan, path: known || givenPath !== undefined ? defaultPath : freeTokenPath(cluster, null, dir) };
}

/** Creates the missing parts and the token, which is written only to a dedicated file. */
async function createToken(
  { plan, path }: TokenPlan,
  { api: root, cluster }: TokenRequest,
  context: InitContext,
): Promise<void> {
  if (plan.token === null) return void (await applyPlan(plan, root, cluster, context));
  // The file comes first, since the token is shown only once.
  reserveTokenFile(path);
  try {
    storeToken(path, `${plan.user}!${plan.token}`, (await applyPlan(plan, root, cluster, context)) ?? '');
  } catch (error) {
    rmSync(path, { force: true });
    throw error;
  }
}

/**
 * Grants the current token its missing privileges. Returns whether any were missing. Throws InputError if the operator
 * declines.
 */
export async function grantMissingPrivileges(
  root: PveApi,
  {
    tokenId,
    ...about
  }: {
    readonly cluster: string;
    readonly tokenId: string;
    readonly storages: readonly string[];
    readonly optional?: OptionalRoles;
  },
  context: InitContext,
): Promise<boolean> {
  const [user = tokenId, token] = tokenId.split('!');
  // A user who logs in with a password needs no token.
  const request = {
    user,
    token: token ?? '',
    ...(await withSpreadDisks(root, about, context.invocation.signal)),
    zones: await zonesInUse(root, context.invocation.signal),
  };
  const plan = planPrivileges(request, await readAccessConfig(root, context.invocation.signal));
  if (isEmptyPrivilegePlan(plan)) return false;
  await confirmPlans([{ cluster: about.cluster, plan }], context);
  if (!context.flags.dryRun) await applyPlan(plan, root, about.cluster, context);
  return true;
}

/** Returns the secret of the new token, if the plan has one. */
export async function applyPlan(
  plan: PrivilegePlan,
  root: PveApi,
  cluster: string,
  { invocation: { runtime, signal }, stateDir }: InitContext,
): Promise<string | null> {
  recordCreatedResources(stateDir, runtime.clock, cluster, plan);
  try {
    return await applyPrivilegePlan(plan, root, signal);
  } catch (error) {
    if (!signal.aborted) throw error;
    throw new InterruptedError(`interrupted; the API access in ${cluster} is only partly set up`, {
      hint: 'run the command again to resume',
      cause: error,
    });
  }
}

/** Throws InputError if the operator declines. */
export async function confirmPlans(
  all: readonly { readonly cluster: string; readonly plan: PrivilegePlan }[],
  { asker, flags, log }: InitContext,
): Promise<void> {
  const plans = all.filter(({ plan }) => !isEmptyPrivilegePlan(plan));
  if (plans.length === 0) return;
  for (const [text, alike] of groupBy(plans, ({ plan }) => privilegePlanText(plan).join('\n'))) {
    const names = listed(alike.map(({ cluster }) => plainText(cluster)));
    log(
      `ProxWarden ${flags.dryRun ? 'would' : 'will'} create only the following ${all.length === 1 ? 'in cluster' : 'on'} ${names}:`,
    );
    for (const line of text.split('\n')) log(line);
  }
  if (flags.dryRun || flags.yes) return;
  const extending = plans.find(({ plan }) => extendsExistingAccess(plan));
  if (asker !== null) {
    if (!(await askYesNo(asker, PLAN_QUESTION, true)))
      throw new InputError('cancelled; nothing was created or written');
  } else if (extending !== undefined)
    throw new InputError(
      `${extending.plan.user} or one of its roles already exists, and would get more privileges; nothing was created`,
      { hint: 'confirm with --yes' },
    );
}
