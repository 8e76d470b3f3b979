/** Applies a privilege plan to a cluster, as root. Each step can be repeated after an interruption. */

import { DRILL_POOL } from '../../../../model/cluster/roles.ts';
import type { PveApi } from '../../../../pve/api.ts';
import type { PrivilegePlan, AccessConfig } from './plan.ts';

type RootApi = Pick<PveApi, 'accounts' | 'permissions'>;

/** Reads the current roles, users and privileges. Throws PveError. */
export async function readAccessConfig(
  { accounts, permissions }: RootApi,
  signal: AbortSignal,
): Promise<AccessConfig> {
  const [roles, users, acl, pools, rootPrivileges] = await Promise.all([
    accounts.roles({ signal }),
    accounts.users({ signal }),
    accounts.acl({ signal }),
    accounts.pools({ signal }),
    permissions({ signal }),
  ]);
  // Root has all existing privileges.
  return { roles, users, acl, pools, known: new Set(rootPrivileges['/']) };
}

/**
 * Applies the plan. The token is created as late as possible, since its secret is lost if a later step fails. Returns
 * that secret; null: the plan creates no token. Throws PveError.
 */
export async function applyPrivilegePlan(
  plan: PrivilegePlan,
  { accounts }: Pick<RootApi, 'accounts'>,
  signal: AbortSignal,
): Promise<string | null> {
  const { user, token } = plan;
  for (const { role, lacks, isNew } of plan.roles)
    await accounts[isNew ? 'addRole' : 'extendRole'](role, lacks, { signal });
  if (plan.createsUser) await accounts.addUser(user, 'ProxWarden', { signal });
  if (plan.createsPool) await accounts.addPool(DRILL_POOL, 'ProxWarden test copies', { signal });
  for (const grant of plan.grants) if (grant.who === user) await accounts.grant(grant, { signal });
  const secret =
    token === null
      ? null
      : await accounts.addToken(user, token, { ...plan.terms, comment: 'ProxWarden' }, { signal });
  for (const grant of plan.grants) if (grant.who !== user) await accounts.grant(grant, { signal });
  return secret;
}
