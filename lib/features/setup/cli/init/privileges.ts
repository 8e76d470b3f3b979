/**
 * Creates ProxWarden's dedicated user in a cluster, with its roles, pool and token. Shows the plan, asks for
 * confirmation, and applies it as root.
 */
import { rmSync } from 'node:fs';
import { InputError, InterruptedError } from '../../../../util/errors.ts';
import { recordCreatedResources } from '../../install/privileges/created-resources.ts';
import { applyPrivilegePlan, readAccessConfig } from '../../install/privileges/apply.ts';
import {
  extendsExistingAccess,
  isEmptyPrivilegePlan,
  planPrivileges,
  type PrivilegePlan,
} from '../../install/privileges/plan.ts';
import { privilegePlanText } from '../../install/privileges/text.ts';
import { zonesInUse } from '../../observe/sdn-zones.ts';
import type { OptionalRoles } from '../../../../model/cluster/roles.ts';
import type { PveApi } from '../../../../pve/api.ts';
import { registerSecret } from '../../../../util/redact.ts';
import { runAsOwner } from '../../../../state/directory/owner.ts';
import { plainText } from '../../../../util/text.ts';
import { rewriteFile } from '../../../../util/write-file.ts';
import { askYesNo } from '../../../../cli/terminal/prompt.ts';
import {
  defaultTokenPath,
  freeTokenPath,
  readStoredToken,
  resolveTokenPath,
  reserveTokenFile,
} from './token-file.ts';
import type { InitContext } from './types.ts';
import { withSpreadDisks } from '../../observe/spread-disks.ts';

/** ProxWarden's user in the cluster. */
export const PROXWARDEN_USER = 'proxwarden@pve';

/**
 * Creates the missing parts and the token, which is written only to a dedicated file. Returns that file's path. A token
 * from an earlier `init` is reused if its file still contains the secret. Throws InputError if the operator declines.
 */
export async function createDedicatedToken(
  root: PveApi,
  { cluster, storages }: { readonly cluster: string; readonly storages: readonly string[] },
  context: InitContext,
): Promise<string> {
  const { signal } = context.invocation;
  const existing = await readAccessConfig(root, signal);
  const { tokenFile } = context.flags;
  const defaultPath =
    tokenFile === undefined ? defaultTokenPath(cluster, context.dir) : resolveTokenPath(tokenFile, context);
  const storedToken = readStoredToken(defaultPath);
  const known =
    storedToken !== null &&
    existing.users.get(storedToken.user)?.some(({ name }) => name === storedToken.name) === true;
  const plan = planPrivileges(
    {
      user: known ? storedToken.user : PROXWARDEN_USER,
      token: known ? storedToken.name : null,
      ...(await withSpreadDisks(root, { storages }, signal)),
      zones: await zonesInUse(root, signal),
    },
    existing,
  );
  await confirmPlan(plan, cluster, context);
  const path = known || tokenFile !== undefined ? defaultPath : freeTokenPath(cluster, null, context.dir);
  if (context.flags.dryRun) return path;
  if (plan.token === null) {
    await applyPlan(plan, root, cluster, context);
    return path;
  }
  // The file comes first, since the token is shown only once.
  reserveTokenFile(path);
  try {
    const secret = (await applyPlan(plan, root, cluster, context)) ?? '';
    registerSecret(secret);
    rewriteFile(path, `${plan.user}!${plan.token}=${secret}\n`);
  } catch (error) {
    rmSync(path, { force: true });
    throw error;
  }
  return path;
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
  await confirmPlan(plan, about.cluster, context);
  if (!context.flags.dryRun) await applyPlan(plan, root, about.cluster, context);
  return true;
}

async function applyPlan(
  plan: PrivilegePlan,
  root: PveApi,
  cluster: string,
  { invocation: { runtime, signal }, stateDir }: InitContext,
): Promise<string | null> {
  await runAsOwner(stateDir, async () => recordCreatedResources(stateDir, runtime.clock, cluster, plan));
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

async function confirmPlan(
  plan: PrivilegePlan,
  cluster: string,
  { asker, flags, log }: InitContext,
): Promise<void> {
  if (isEmptyPrivilegePlan(plan)) return;
  log(
    `ProxWarden ${flags.dryRun ? 'would' : 'will'} create only the following in cluster ${plainText(cluster)}:`,
  );
  for (const line of privilegePlanText(plan)) log(line);
  if (flags.dryRun || flags.yes) return;
  if (asker !== null) {
    if (!(await askYesNo(asker, 'Apply these changes?', true)))
      throw new InputError('cancelled; nothing was created or written');
  } else if (extendsExistingAccess(plan))
    throw new InputError(
      `${plan.user} or one of its roles already exists, and would get more privileges; nothing was created`,
      {
        hint: 'confirm with --yes',
      },
    );
}
