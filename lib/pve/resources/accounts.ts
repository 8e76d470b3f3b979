/**
 * Manages what `init` creates with root's password: users, tokens, roles and ACL entries, which `uninstall` removes,
 * and backup jobs, which remain.
 */

import * as z from 'zod';
import type { TokenTerms } from '../../model/cluster/policies.ts';
import type { JobChange } from '../../model/cluster/storage.ts';
import { getCall, path } from '../calls.ts';
import type { EndpointRotation } from '../http/endpoint-rotation.ts';
import type { Call, CallOptions } from '../http/transport.ts';
import { type TaskListEntry, taskEntries } from '../replies/guest.ts';
import { UsersReply } from '../replies/inspect-schemas.ts';
import { listOf, omitted } from '../replies/reply.ts';
import { flag, number, text } from '../replies/scalars.ts';
import { TasksReply } from '../replies/schemas.ts';

/** A role that a user or token has at a path. */
export interface AclEntry {
  readonly path: string;
  readonly role: string;
  /** A user, `proxwarden@pve`, or one of its tokens: `proxwarden@pve!cli`. */
  readonly who: string;
  /** Whether the role also applies to the paths below. */
  readonly propagate: boolean;
}

interface Token {
  /** The token's own name: `cli`. */
  readonly name: string;
  /** The token has only the privileges that both it and its user have. */
  readonly separated: boolean;
}

/** All methods throw PveError; `add…` also if the thing exists already. */
export interface Accounts {
  /** Privileges by role. */
  roles(options?: CallOptions): Promise<ReadonlyMap<string, readonly string[]>>;
  /** Tokens by user. */
  users(options?: CallOptions): Promise<ReadonlyMap<string, readonly Token[]>>;
  acl(options?: CallOptions): Promise<AclEntry[]>;
  pools(options?: CallOptions): Promise<string[]>;
  /** The vmids of a pool's guests. */
  poolGuests(pool: string, options?: CallOptions): Promise<number[]>;
  /** The newest tasks of all users. */
  tasks(options?: CallOptions): Promise<TaskListEntry[]>;
  addRole(role: string, privileges: readonly string[], options?: CallOptions): Promise<void>;
  /** Adds these privileges to an existing role. */
  extendRole(role: string, privileges: readonly string[], options?: CallOptions): Promise<void>;
  addUser(user: string, comment: string, options?: CallOptions): Promise<void>;
  /** Unless it is separated, the token has all privileges of its user. Returns its secret, which is shown only once. */
  addToken(
    user: string,
    name: string,
    terms: TokenTerms & { readonly comment: string },
    options?: CallOptions,
  ): Promise<string>;
  addPool(pool: string, comment: string, options?: CallOptions): Promise<void>;
  grant(entry: AclEntry, options?: CallOptions): Promise<void>;
  revoke(entry: AclEntry, options?: CallOptions): Promise<void>;
  removeRole(role: string, options?: CallOptions): Promise<void>;
  removeUser(user: string, options?: CallOptions): Promise<void>;
  removeToken(user: string, name: string, options?: CallOptions): Promise<void>;
  /** Removes a guest from a pool. Needs Pool.Allocate on the pool. */
  leavePool(pool: string, vmid: number, options?: CallOptions): Promise<void>;
  removePool(pool: string, options?: CallOptions): Promise<void>;
  /** `params`: by their API names. Needs Datastore.Allocate on `/storage`. */
  addStorage(params: Readonly<Record<string, string>>, options?: CallOptions): Promise<void>;
  /** Creates or changes a backup job. Needs Sys.Modify on `/`, and Datastore.Allocate on its storage. */
  setBackupJob(change: JobChange, options?: CallOptions): Promise<void>;
}

const RolesReply = listOf(z.looseObject({ roleid: text, privs: omitted(text, '') }));
export const AclReply = listOf(z.looseObject({ path: text, roleid: text, ugid: text, propagate: flag }));
export const PoolsReply = listOf(z.looseObject({ poolid: text }));
/** Storages are members, too, and have no vmid. */
const MembersReply = listOf(z.looseObject({ members: listOf(z.looseObject({ vmid: omitted(number) })) }));
const TokenReply = z.looseObject({ value: z.string().min(1) });

export function createAccounts({ read, write }: Pick<EndpointRotation, 'read' | 'write'>): Accounts {
  function call(
    method: 'POST' | 'PUT' | 'DELETE',
    what: string,
    apiPath: string,
    params: NonNullable<Call['params']> = {},
  ): Call {
    return { method, path: apiPath, params, what, node: null };
  }
  async function send(request: Call, options?: CallOptions): Promise<void> {
    await write(request, z.unknown(), options);
  }
  const changeAcl = (entry: AclEntry, remove: boolean, options?: CallOptions): Promise<void> => {
    const { role, who, propagate } = entry;
    const params = {
      path: entry.path,
      roles: role,
      [who.includes('!') ? 'tokens' : 'users']: who,
      propagate,
      ...(remove ? { delete: true } : {}),
    };
    const what = remove
      ? `revoking ${role} on ${entry.path} from ${who}`
      : `granting ${role} on ${entry.path} to ${who}`;
    return send(call('PUT', what, path('access', 'acl'), params), options);
  };

  return {
    async roles(options) {
      const reply = await read(getCall('reading the roles', null, '/access/roles'), RolesReply, options);
      return new Map(
        reply.map(({ roleid, privs }) => [roleid, privs.split(',').filter((name) => name !== '')]),
      );
    },
    async users(options) {
      const reply = await read(
        getCall('reading the users', null, '/access/users', { full: 1 }),
        UsersReply,
        options,
      );
      return new Map(
        reply.map(({ userid, tokens }) => [
          userid,
          tokens.map(({ tokenid, privsep }) => ({ name: tokenid, separated: privsep })),
        ]),
      );
    },
    async acl(options) {
      const reply = await read(getCall('reading the permissions', null, '/access/acl'), AclReply, options);
      return reply.map(({ roleid, ugid, ...entry }) => ({
        path: entry.path,
        role: roleid,
        who: ugid,
        propagate: entry.propagate,
      }));
    },
    async pools(options) {
      const reply = await read(getCall('reading the pools', null, '/pools'), PoolsReply, options);
      return reply.map(({ poolid }) => poolid);
    },
    async poolGuests(poolid, options) {
      const reply = await read(
        getCall(`reading the pool ${poolid}`, null, '/pools', { poolid }),
        MembersReply,
        options,
      );
      return reply.flatMap(({ members }) => members.flatMap(({ vmid }) => vmid ?? []));
    },
    async tasks(options) {
      const request = getCall('reading the cluster’s task list', null, '/cluster/tasks');
      return taskEntries(await read(request, TasksReply, options), '');
    },
    addRole: (role, privileges, options) =>
      send(
        call('POST', `creating the role ${role}`, path('access', 'roles'), {
          roleid: role,
          privs: privileges.join(','),
        }),
        options,
      ),
    extendRole: (role, privileges, options) =>
      send(
        call('PUT', `extending the role ${role}`, path('access', 'roles', role), {
          privs: privileges.join(','),
          append: true,
        }),
        options,
      ),
    addUser: (user, comment, options) =>
      send(
        call('POST', `creating the user ${user}`, path('access', 'users'), { userid: user, comment }),
        options,
      ),
    async addToken(user, name, { comment, expire, separated }, options) {
      const apiPath = path('access', 'users', user, 'token', name);
      const request = call('POST', `creating the token ${user}!${name}`, apiPath, {
        privsep: separated,
        expire: expire === 0 ? undefined : expire,
        comment,
      });
      return (await write(request, TokenReply, options)).value;
    },
    addPool: (pool, comment, options) =>
      send(call('POST', `creating the pool ${pool}`, path('pools'), { poolid: pool, comment }), options),
    grant: (entry, options) => changeAcl(entry, false, options),
    revoke: (entry, options) => changeAcl(entry, true, options),
    removeRole: (role, options) =>
      send(call('DELETE', `removing the role ${role}`, path('access', 'roles', role)), options),
    removeUser: (user, options) =>
      send(call('DELETE', `removing the user ${user}`, path('access', 'users', user)), options),
    removeToken: (user, name, options) =>
      send(
        call('DELETE', `removing the token ${user}!${name}`, path('access', 'users', user, 'token', name)),
        options,
      ),
    leavePool: (poolid, vmid, options) =>
      send(
        call('PUT', `removing guest ${vmid} from the pool ${poolid}`, path('pools'), {
          poolid,
          vms: vmid,
          delete: true,
        }),
        options,
      ),
    removePool: (pool, options) =>
      send(call('DELETE', `removing the pool ${pool}`, path('pools', pool)), options),
    addStorage: (params, options) =>
      send(call('POST', `creating the storage ${params['storage'] ?? ''}`, '/storage', params), options),
    setBackupJob: ({ id, isNew, params }, options) =>
      send(
        isNew
          ? call('POST', `creating the backup job ${id}`, path('cluster', 'backup'), { id, ...params })
          : call('PUT', `changing the backup job ${id}`, path('cluster', 'backup', id), params),
        options,
      ),
  };
}
