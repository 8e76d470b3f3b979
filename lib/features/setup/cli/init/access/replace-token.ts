/**
 * `init --new-token`: replaces a lost, deleted or expiring token. It keeps its name, by which ProxWarden tells its own
 * tasks from an operator's. After an interruption, the command can be repeated.
 */

import { existsSync, statSync } from 'node:fs';
import { tokenTerms } from '../../../../../model/cluster/policies.ts';
import { newTokenStep } from '../../../../../model/cluster/token-advice.ts';
import type { Cluster } from '../../../../../model/inventory/inventory.ts';
import { commandOf } from '../../../../../util/advice.ts';
import { InputError } from '../../../../../util/errors.ts';
import { shellWord } from '../../../../../util/text.ts';
import { readAccessConfig } from '../../../install/privileges/apply.ts';
import { readCreatedResources } from '../../../install/privileges/created-resources.ts';
import { planPrivileges } from '../../../install/privileges/plan.ts';
import { zonesInUse } from '../../../observe/sdn-zones.ts';
import { withSpreadDisks } from '../../../observe/spread-disks.ts';
import { existingInventory } from '../inventory-file.ts';
import type { InitContext } from '../types.ts';
import { applyPlan, confirmPlans, PROXWARDEN_USER } from './privileges.ts';
import {
  parseTokenId,
  readStoredToken,
  reserveTokenFile,
  resolveTokenPath,
  storeToken,
} from './token-file.ts';
import { GRANT_MANUALLY, requiredAccess, selectCluster, withRootClient } from './update-privileges.ts';

/** Returns a report. Throws ProxwardenErrors that explain what to do. */
export async function replaceToken(context: InitContext): Promise<string> {
  const { flags, invocation, log } = context;
  const { runtime, signal } = invocation;
  const inventory = existingInventory(context);
  const cluster = selectCluster(inventory, flags.cluster);
  const { path, variable } = tokenPlace(cluster, context);
  const stored = variable === undefined ? readStoredToken(path) : parseTokenId(runtime.env[variable] ?? '');
  const created = readCreatedResources(context.stateDir)[cluster.name];
  const user = stored?.user ?? created?.user ?? PROXWARDEN_USER;
  const name = stored?.name ?? created?.tokens.at(-1);
  const manualAdvice = manualReplacement(user, name ?? 'cli', variable ?? `${path} (mode 600)`);
  return withRootClient(cluster, { ...context, manualAdvice }, async (root) => {
    const existing = await readAccessConfig(root, signal);
    const old = existing.users.get(user)?.find((token) => token.name === name);
    const terms = tokenTerms((await root.inspect.policies({ signal })).token, runtime.clock.now());
    // Another user may have far more privileges than its token had.
    const separated = terms.separated || (old?.separated ?? user !== PROXWARDEN_USER);
    const ownGrants = existing.acl.filter(({ who }) => who === `${user}!${name}`);
    const plan = planPrivileges(
      {
        user,
        token: null,
        newName: name,
        terms: { ...terms, separated },
        ...(await withSpreadDisks(root, requiredAccess(inventory, cluster), signal)),
        zones: await zonesInUse(root, signal),
      },
      existing,
    );
    const id = `${user}!${plan.token}`;
    if (old !== undefined) log(`This revokes the current secret of ${id}, wherever it is used.`);
    await confirmPlans([{ cluster: cluster.name, plan }], context);
    if (flags.dryRun) return 'nothing was changed';
    reserveTokenFile(path, { replaces: true });
    if (old !== undefined) await root.accounts.removeToken(user, old.name, { signal });
    storeToken(path, id, (await applyPlan(plan, root, cluster.name, context)) ?? '');
    // Proxmox VE has deleted them with the old token.
    for (const grant of ownGrants) await root.accounts.grant(grant, { signal });
    const next =
      variable === undefined
        ? 'copy it to any other host or CI secret that uses this token'
        : `set ${variable} to its content wherever ProxWarden runs`;
    return `wrote the new token ${id} to ${path}; ${next}`;
  });
}

function manualReplacement(user: string, name: string, place: string): string {
  const token = `${shellWord(user)} ${shellWord(name)}`;
  const isSeparated = user !== PROXWARDEN_USER;
  const commands = `pveum user token remove ${token}; pveum user token add ${token} --privsep ${Number(isSeparated)}`;
  return `run \`${commands}\` as root on a node, and put ${user}!${name}=VALUE, with the value that it shows, in ${place}${isSeparated ? `; after that, ${GRANT_MANUALLY}` : ''}`;
}

/** The file for the new token, and the variable from which the inventory reads it, if any. Throws InputError. */
function tokenPlace(
  { credentials, name }: Cluster,
  context: InitContext,
): { readonly path: string; readonly variable?: string } {
  const { tokenFile } = context.flags;
  const command = commandOf(newTokenStep(name));
  if (credentials.kind !== 'token')
    throw new InputError(`${name} uses a password, so it has no token to replace`);
  const { token } = credentials;
  if (token.kind === 'env') {
    const path = tokenFile === undefined ? undefined : resolveTokenPath(tokenFile, context);
    if (path !== undefined && isUnused(path)) return { path, variable: token.name };
    throw new InputError(`the token of ${name} is read from ${token.name}, so it needs a new file first`, {
      hint: `run \`${command} --token-file ~/${name}-new.token\``,
    });
  }
  if (tokenFile !== undefined)
    throw new InputError(`the inventory already names the token file ${token.path}`, {
      hint: `run \`${command}\``,
    });
  // Whoever edits the inventory could name any of root's files.
  if (isUnused(token.path) || readStoredToken(token.path) !== null) return { path: token.path };
  throw new InputError(`${token.path} is not a readable token file of mode 600, so it was not overwritten`, {
    hint: `if it is the right file, delete it, then run \`${command}\``,
  });
}

function isUnused(path: string): boolean {
  return !existsSync(path) || statSync(path).size === 0;
}
