/** Plans what a cluster lacks for ProxWarden: its user, roles, pool, and what the user may do where. Pure. */
import { heldAt, type Privileges } from '../../model/privileges.ts';
import type { AclEntry } from '../../pve/accounts.ts';
import { DRILL_POOL, grantsFor, privilegesOf, type Grant, type Role } from '../../roles.ts';

/** The cluster's present roles, users and rights. */
export interface There {
  readonly roles: ReadonlyMap<string, readonly string[]>;
  /** Names of tokens by user; `separated`: the token has only the rights that both it and its user have. */
  readonly users: ReadonlyMap<string, readonly { readonly name: string; readonly separated: boolean }[]>;
  readonly acl: readonly AclEntry[];
  readonly pools: readonly string[];
  /** All privileges that this version of Proxmox VE knows. */
  readonly known: ReadonlySet<string>;
}

/** Proxmox VE 9 has replaced it with others. */
const BEFORE_9 = 'VM.Monitor';

export interface RoleNeed {
  readonly role: Role;
  /** The privileges that the role has to get; for a new role, all of them. */
  readonly lacks: readonly string[];
  readonly isNew: boolean;
}

export interface RightsPlan {
  readonly user: string;
  readonly makesUser: boolean;
  /** Names of the tokens that the user has already. */
  readonly tokens: readonly string[];
  readonly roles: readonly RoleNeed[];
  readonly makesPool: boolean;
  readonly grants: readonly (AclEntry & Grant)[];
  /** The name of the token to make, `cli`; null: there is one. */
  readonly token: string | null;
  /** The cluster has Proxmox VE 8, with its own privileges. */
  readonly before9: boolean;
}

export interface RightsWish {
  readonly user: string;
  /** The token that is in use; null: a new one is needed. */
  readonly token: string | null;
  /** The storages of backups, and of the disks of copies. */
  readonly storages: readonly string[];
}

export function planRights({ user, token, storages }: RightsWish, there: There): RightsPlan {
  const grants = grantsFor(storages);
  const before9 = there.known.has(BEFORE_9);
  const roles = [...new Set(grants.map(({ role }) => role))].flatMap((role): RoleNeed[] => {
    const held = there.roles.get(role);
    const lacks = privilegesOf(role, before9).filter(
      (name) => there.known.has(name) && held?.includes(name) !== true,
    );
    return lacks.length === 0 ? [] : [{ role, lacks, isNew: held === undefined }];
  });
  const tokens = there.users.get(user) ?? [];
  const separated = tokens.some(({ name, separated: own }) => name === token && own);
  const holders = [user, ...(separated ? [`${user}!${token ?? ''}`] : [])];
  const wanted = grants.flatMap((grant) => holders.map((who) => ({ ...grant, who })));
  return {
    user,
    makesUser: !there.users.has(user),
    tokens: tokens.map(({ name }) => name),
    roles,
    makesPool: !there.pools.includes(DRILL_POOL),
    grants: wanted.filter((one) => !there.acl.some((entry) => covers(entry, one))),
    token: token === null ? freeToken(tokens.map(({ name }) => name)) : null,
    before9,
  };
}

/** Whether a user with these privileges lacks any, as far as that is visible without root's rights. */
export function lacksRights(held: Privileges, storages: readonly string[], before9: boolean): boolean {
  return grantsFor(storages).some(({ path, role }) =>
    privilegesOf(role, before9).some((privilege) => !heldAt(held, path).has(privilege)),
  );
}

/** Whether nothing has to be done. */
export function isComplete({ makesUser, roles, makesPool, grants, token }: RightsPlan): boolean {
  return !makesUser && roles.length === 0 && !makesPool && grants.length === 0 && token === null;
}

/** Whether an existing user or role gets more rights, which may serve another purpose. */
export function changesWhatIsThere({ makesUser, roles, grants }: RightsPlan): boolean {
  return roles.some(({ isNew }) => !isNew) || (!makesUser && grants.length > 0);
}

function covers(entry: AclEntry, { path, role, who, propagate }: AclEntry): boolean {
  return entry.path === path && entry.role === role && entry.who === who && (entry.propagate || !propagate);
}

/** A free name for a new token. An existing token is never replaced: its secret can't be read again, and somebody may use it. */
function freeToken(taken: readonly string[]): string {
  for (let n = 1; ; n += 1) {
    const name = n === 1 ? 'cli' : `cli-${n}`;
    if (!taken.includes(name)) return name;
  }
}
