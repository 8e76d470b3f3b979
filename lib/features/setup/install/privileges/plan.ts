/** Plans what a cluster lacks for ProxWarden: its user, roles, pool and ACL entries. Pure. */

import type { TokenTerms } from '../../../../model/cluster/policies.ts';
import { heldAt, type Privileges } from '../../../../model/cluster/privileges.ts';
import {
  DRILL_POOL,
  grantsFor,
  privilegesOf,
  type Grant,
  type OptionalRoles,
  type Role,
} from '../../../../model/cluster/roles.ts';
import type { AclEntry } from '../../../../pve/resources/accounts.ts';

/** The cluster's current roles, users and privileges. */
export interface AccessConfig {
  readonly roles: ReadonlyMap<string, readonly string[]>;
  /** Tokens by user. `separated`: the token has only the privileges that both it and its user have. */
  readonly users: ReadonlyMap<string, readonly { readonly name: string; readonly separated: boolean }[]>;
  readonly acl: readonly AclEntry[];
  readonly pools: readonly string[];
  /** All privileges that this version of Proxmox VE knows. */
  readonly known: ReadonlySet<string>;
}

/** Proxmox VE 9 has replaced it with others. */
const PVE8_ONLY_PRIVILEGE = 'VM.Monitor';

export interface RoleChange {
  readonly role: Role;
  /** The privileges to add to the role; for a new role, all of them. */
  readonly lacks: readonly string[];
  readonly isNew: boolean;
}

export interface PrivilegePlan {
  readonly user: string;
  readonly createsUser: boolean;
  /** Names of the tokens that the user has already. */
  readonly tokens: readonly string[];
  readonly roles: readonly RoleChange[];
  readonly createsPool: boolean;
  readonly grants: readonly (AclEntry & Grant)[];
  /** The name of the token to create, such as `cli`; null: a token already exists. */
  readonly token: string | null;
  readonly terms: TokenTerms;
  /** The cluster has Proxmox VE 8, with its own privileges. */
  readonly before9: boolean;
}

export interface PrivilegeRequest {
  readonly user: string;
  /** The token that is in use; null: a new one is needed. */
  readonly token: string | null;
  /** The name of a new token. Default: an unused one. */
  readonly newName?: string | undefined;
  /** What the datacenter demands of a new token. Default: nothing. */
  readonly terms?: TokenTerms;
  /** The backup storages and the restore storages. */
  readonly storages: readonly string[];
  /** The SDN zones of the guests' vnets. */
  readonly zones: readonly string[];
  readonly optional?: OptionalRoles | undefined;
}

export function planPrivileges(
  {
    user,
    token,
    newName,
    terms = { expire: 0, separated: false },
    storages,
    zones,
    optional,
  }: PrivilegeRequest,
  existing: AccessConfig,
): PrivilegePlan {
  const grants = grantsFor(storages, zones, optional);
  const before9 = existing.known.has(PVE8_ONLY_PRIVILEGE);
  const roles = [...new Set(grants.map(({ role }) => role))].flatMap((role): RoleChange[] => {
    const granted = existing.roles.get(role);
    const lacks = privilegesOf(role, before9).filter(
      (name) => existing.known.has(name) && granted?.includes(name) !== true,
    );
    return lacks.length === 0 ? [] : [{ role, lacks, isNew: granted === undefined }];
  });
  const tokens = existing.users.get(user) ?? [];
  const tokenName = token ?? newName ?? freeTokenName(tokens.map(({ name }) => name));
  const separated =
    token === null ? terms.separated : tokens.some(({ name, separated: own }) => name === token && own);
  const holders = [user, ...(separated ? [`${user}!${tokenName}`] : [])];
  const wanted = grants.flatMap((grant) => holders.map((who) => ({ ...grant, who })));
  return {
    user,
    createsUser: !existing.users.has(user),
    tokens: tokens.map(({ name }) => name).filter((name) => name !== newName),
    roles,
    createsPool: !existing.pools.includes(DRILL_POOL),
    grants: wanted.filter((grant) => !existing.acl.some((entry) => covers(entry, grant))),
    token: token === null ? tokenName : null,
    terms,
    before9,
  };
}

/** Whether any required privilege is missing from `granted`, as far as that can be determined without root. */
export function lacksPrivileges(granted: Privileges, storages: readonly string[], before9: boolean): boolean {
  return grantsFor(storages).some(({ path, role }) =>
    privilegesOf(role, before9).some((privilege) => !heldAt(granted, path).has(privilege)),
  );
}

export function isEmptyPrivilegePlan({
  createsUser,
  roles,
  createsPool,
  grants,
  token,
}: PrivilegePlan): boolean {
  return !createsUser && roles.length === 0 && !createsPool && grants.length === 0 && token === null;
}

/** Whether the plan adds privileges to an existing user or role, which may also be used for something else. */
export function extendsExistingAccess({ createsUser, roles, grants }: PrivilegePlan): boolean {
  return roles.some(({ isNew }) => !isNew) || (!createsUser && grants.length > 0);
}

function covers(entry: AclEntry, { path, role, who, propagate }: AclEntry): boolean {
  return entry.path === path && entry.role === role && entry.who === who && (entry.propagate || !propagate);
}

/**
 * An unused name for a new token. An existing token is never replaced: it may be in use, and its secret can't be read
 * again.
 */
function freeTokenName(taken: readonly string[]): string {
  for (let n = 1; ; n += 1) {
    const name = n === 1 ? 'cli' : `cli-${n}`;
    if (!taken.includes(name)) return name;
  }
}
