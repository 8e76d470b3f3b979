/**
 * The API for users, tokens, roles and permissions. Creation, and the responses for objects that already exist, were
 * measured on 9.2. Lists, removals and the errors for missing objects follow the schema and the source (unmeasured).
 */

import type { Core } from '../../core.ts';
import { majorOf } from '../../release.ts';
import type { TokenSpec, WorldSpec } from '../../spec.ts';
import { ApiError, parameterError } from '../http.ts';
import { splitList } from '../params.ts';
import { demandAllowedToken } from '../policies.ts';
import type { Call, Route } from '../route.ts';

interface AclEntry {
  readonly path: string;
  readonly type: 'user' | 'token';
  readonly ugid: string;
  readonly roleid: string;
  readonly propagate: 0 | 1;
}

/** The built-in Proxmox VE roles that an operator might assign to ProxWarden. */
const BUILT_IN: Readonly<Record<string, readonly string[]>> = {
  Administrator: ['*'],
  PVEAuditor: ['Datastore.Audit', 'Mapping.Audit', 'Pool.Audit', 'SDN.Audit', 'Sys.Audit', 'VM.Audit'],
  PVEMappingUser: ['Mapping.Audit', 'Mapping.Use'],
  PVESDNUser: ['SDN.Audit', 'SDN.Use'],
};

export class Accounts {
  readonly tokens: Map<string, TokenSpec & { readonly comment?: string }>;
  /** Users and their comments. */
  readonly users: Map<string, string>;
  readonly roles = new Map(Object.entries(BUILT_IN));
  readonly #core: Core;
  #acl: readonly AclEntry[] = [];

  constructor(core: Core, { tokens, users = [] }: WorldSpec) {
    this.#core = core;
    this.tokens = new Map(tokens.map((token) => [token.id, token]));
    this.users = new Map([...users, ...tokens].map(({ id }) => [ownerOf(id), '']));
  }

  get acl(): readonly AclEntry[] {
    return this.#acl;
  }

  /** The privileges granted by the entries at exactly this path. `below`: only those that propagate to subpaths. */
  granted(id: string, path: string, below: boolean): readonly string[] {
    const held = (ugid: string): string[] =>
      this.#acl
        .filter(
          (aclEntry) =>
            aclEntry.ugid === ugid && aclEntry.path === path && (aclEntry.propagate === 1 || !below),
        )
        .flatMap(({ roleid }) => this.roles.get(roleid) ?? []);
    if (this.#acl.length === 0) return [];
    const user = held(ownerOf(id));
    if (id === ownerOf(id) || this.tokens.get(id)?.privsep === false) return user;
    return held(id).filter((name) => user.includes(name));
  }

  pathsOf(id: string): string[] {
    return this.#acl.filter(({ ugid }) => ugid === ownerOf(id)).map(({ path }) => path);
  }

  addToken(spec: Omit<TokenSpec, 'secret' | 'privileges'> & { readonly comment?: string }): string {
    const hex = this.#core.randomHex(16);
    const secret = [
      hex.slice(0, 8),
      hex.slice(8, 12),
      hex.slice(12, 16),
      hex.slice(16, 20),
      hex.slice(20),
    ].join('-');
    this.tokens.set(spec.id, { ...spec, secret, privileges: {} });
    return secret;
  }

  /** Adds an entry or, with `remove`, removes it. */
  change(entry: AclEntry, remove: boolean): void {
    const { path, ugid, roleid } = entry;
    this.#acl = [
      ...this.#acl.filter(
        (aclEntry) => aclEntry.path !== path || aclEntry.ugid !== ugid || aclEntry.roleid !== roleid,
      ),
      ...(remove ? [] : [entry]),
    ];
  }

  /** Removes a user with its tokens and permissions. */
  removeUser(id: string): void {
    this.users.delete(id);
    for (const token of this.tokens.keys()) if (ownerOf(token) === id) this.tokens.delete(token);
    this.#acl = this.#acl.filter(({ ugid }) => ownerOf(ugid) !== id);
  }
}

function ownerOf(id: string): string {
  return id.split('!')[0] ?? id;
}

const ROLES = ['/access', 'Sys.Modify'] as const;
const USERS = ['/access/groups', 'User.Modify'] as const;

export const accountRoutes: readonly Route[] = [
  { endpoint: 'GET /access/permissions', answer: permissions },
  { endpoint: 'GET /access/roles', answer: listRoles },
  { endpoint: 'POST /access/roles', demands: ROLES, answer: addRole },
  { endpoint: 'PUT /access/roles/{roleid}', demands: ROLES, answer: changeRole },
  { endpoint: 'DELETE /access/roles/{roleid}', demands: ROLES, answer: removeRole },
  { endpoint: 'GET /access/users', answer: listUsers },
  { endpoint: 'POST /access/users', demands: USERS, answer: addUser },
  { endpoint: 'DELETE /access/users/{userid}', demands: USERS, answer: removeUser },
  { endpoint: 'POST /access/users/{userid}/token/{tokenid}', demands: USERS, answer: addToken },
  { endpoint: 'DELETE /access/users/{userid}/token/{tokenid}', demands: USERS, answer: removeToken },
  { endpoint: 'GET /access/acl', answer: listAcl },
  { endpoint: 'PUT /access/acl', answer: changeAcl },
];

function permissions({ world, caller, params }: Call): unknown {
  return world.auth.permissions(caller, params.text('userid'), params.text('path'), world.attached);
}

/** Throws if the cluster's file of users and permissions is not writable. `what`: for example `create role`. */
export function demandWritable({ world, node }: Call, what: string): void {
  if (!world.nodes.quorate(node))
    throw new ApiError(500, `${what} failed: cfs-lock 'file-user_cfg' error: no quorum!`);
}

function listRoles({ world }: Call): unknown {
  return [...world.auth.accounts.roles].map(([roleid, privs]) => ({
    roleid,
    privs: privs.join(','),
    special: roleid in BUILT_IN ? 1 : 0,
  }));
}

/** Returns the privileges listed in a call. Throws Proxmox's 400 for a privilege that this release does not have. */
function privilegesOf({ world, params }: Call): string[] {
  const names = splitList(params.text('privs') ?? '');
  const unknown = names.find((name) =>
    majorOf(world) < 9 ? /^VM\.(GuestAgent\.|Replicate$)/.test(name) : name === 'VM.Monitor',
  );
  if (unknown !== undefined)
    throw parameterError({ privs: `invalid format - invalid privilege '${unknown}'\n` });
  return names;
}

function addRole(call: Call): unknown {
  const { roles } = call.world.auth.accounts;
  const id = call.params.must('roleid');
  const privileges = privilegesOf(call);
  demandWritable(call, 'create role');
  if (roles.has(id)) throw new ApiError(500, `create role failed: role '${id}' already exists`);
  roles.set(id, privileges);
  return null;
}

function changeRole(call: Call): unknown {
  const { roles } = call.world.auth.accounts;
  const id = call.params.must('roleid');
  const privileges = privilegesOf(call);
  demandWritable(call, 'update role');
  const before = roles.get(id);
  if (before === undefined) throw new ApiError(500, `update role failed: role '${id}' does not exist`);
  if (id in BUILT_IN)
    throw new ApiError(500, `update role failed: auto-generated role '${id}' cannot be modified`);
  roles.set(id, call.params.flag('append') ? [...new Set([...before, ...privileges])] : privileges);
  return null;
}

function removeRole(call: Call): unknown {
  const id = call.params.must('roleid');
  demandWritable(call, 'delete role');
  if (id in BUILT_IN)
    throw new ApiError(500, `delete role failed: auto-generated role '${id}' cannot be deleted`);
  if (!call.world.auth.accounts.roles.delete(id))
    throw new ApiError(500, `delete role failed: role '${id}' does not exist`);
  return null;
}

/**
 * Lists the users. A token is distinct from its user: without the privilege to see users, it cannot even see its owner.
 */
function listUsers({ world, caller, params }: Call): unknown {
  if (!caller.mayAny('/access/groups', ['User.Modify', 'Sys.Audit'])) return [];
  const { users, tokens } = world.auth.accounts;
  const tokensOf = (user: string): unknown[] | null => {
    const own = [...tokens.values()]
      .filter(({ id }) => ownerOf(id) === user)
      .map(({ id, expire = 0, privsep = true, comment }) => ({
        tokenid: id.split('!')[1],
        expire,
        privsep: privsep ? 1 : 0,
        ...(comment === undefined ? {} : { comment }),
      }));
    return own.length === 0 ? null : own;
  };
  return [...users].map(([userid, comment]) => ({
    userid,
    enable: 1,
    expire: 0,
    'realm-type': userid.split('@').at(-1),
    ...(comment === '' ? {} : { comment }),
    ...(params.flag('full') ? { groups: '', tokens: tokensOf(userid) } : {}),
  }));
}

function addUser(call: Call): unknown {
  const { users } = call.world.auth.accounts;
  const id = call.params.must('userid');
  demandWritable(call, 'create user');
  if (users.has(id)) throw new ApiError(500, `create user failed: user '${id}' already exists`);
  users.set(id, call.params.text('comment') ?? '');
  return null;
}

function removeUser(call: Call): unknown {
  const { accounts } = call.world.auth;
  const id = call.params.must('userid');
  demandWritable(call, 'delete user');
  if (!accounts.users.has(id)) throw new ApiError(500, `delete user failed: user '${id}' does not exist`);
  accounts.removeUser(id);
  return null;
}

/** Adds a token. Its secret is shown only this once. */
function addToken(call: Call): unknown {
  const { world, params } = call;
  const { accounts } = world.auth;
  const [user, name] = [params.must('userid'), params.must('tokenid')];
  const id = `${user}!${name}`;
  if (accounts.tokens.has(id)) throw parameterError({ tokenid: 'Token already exists.' });
  demandWritable(call, 'generating token');
  if (!accounts.users.has(user)) throw new ApiError(500, `generating token failed: no such user ('${user}')`);
  const privsep = params.text('privsep') ?? '1';
  const expire = params.integer('expire') ?? 0;
  demandAllowedToken(world, expire, privsep === '1');
  const comment = params.text('comment');
  const value = accounts.addToken({
    id,
    expire,
    privsep: privsep === '1',
    ...(comment === undefined ? {} : { comment }),
  });
  return { 'full-tokenid': id, info: { privsep, ...(comment === undefined ? {} : { comment }) }, value };
}

function removeToken(call: Call): unknown {
  const id = `${call.params.must('userid')}!${call.params.must('tokenid')}`;
  demandWritable(call, 'deleting token');
  if (!call.world.auth.accounts.tokens.delete(id))
    throw new ApiError(500, `deleting token failed: no such token '${id}'`);
  return null;
}

function listAcl({ world, caller }: Call): unknown {
  const all = [...world.auth.accounts.acl, ...world.attached.acl];
  return all.filter(({ path }) => caller.may(path, 'Permissions.Modify'));
}

/** Changes permissions, also for a storage that doesn't exist. */
function changeAcl(call: Call): unknown {
  const { world, caller, params } = call;
  const { accounts } = world.auth;
  const path = params.must('path');
  caller.demand(path, 'Permissions.Modify');
  demandWritable(call, 'ACL update');
  const users = splitList(params.text('users') ?? '').map((ugid) => ({ type: 'user', ugid }) as const);
  const tokens = splitList(params.text('tokens') ?? '').map((ugid) => ({ type: 'token', ugid }) as const);
  for (const roleid of splitList(params.must('roles'))) {
    if (!accounts.roles.has(roleid))
      throw new ApiError(500, `ACL update failed: role '${roleid}' does not exist`);
    for (const who of [...users, ...tokens]) {
      if (!(who.type === 'user' ? accounts.users : accounts.tokens).has(who.ugid))
        throw new ApiError(500, `ACL update failed: ${who.type} '${who.ugid}' does not exist`);
      const propagate = params.text('propagate') === '0' ? 0 : 1;
      accounts.change({ path, ...who, roleid, propagate }, params.flag('delete'));
    }
  }
  return null;
}
