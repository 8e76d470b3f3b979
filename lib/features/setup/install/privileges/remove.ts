/** Removes what `init` has created in a cluster, unless remaining ProxWarden resources still need it. */

import { hasGuardComment } from '../../../../decide/copies/ha-guard.ts';
import { removeBlockStep } from '../../../../decide/remedies/ha-entries.ts';
import { guestCommand, guestLabel } from '../../../../model/cluster/guest-kind.ts';
import type { GuestView } from '../../../../model/cluster/observation.ts';
import { DRILL_POOL } from '../../../../model/cluster/roles.ts';
import { isDrillVmid } from '../../../../model/copies/drill.ts';
import { parseGuestNotes, roleOf, type GuestRole } from '../../../../model/copies/guest-role.ts';
import { parseStandby } from '../../../../model/copies/standby.ts';
import type { State } from '../../../../model/state/state.ts';
import type { PveApi } from '../../../../pve/api.ts';
import { textOf } from '../../../../util/advice.ts';
import { rethrowUnlessRequestFailed } from '../../../../util/errors.ts';
import { DAY_MS, formatAgo } from '../../../../util/units.ts';
import type { CreatedResources } from './created-resources.ts';

const RUN_ONCE = 'proxwarden check-and-failover';

export interface LocalRecords {
  readonly state: Pick<State, 'containers'>;
  /** Ids of unfinished operations. */
  readonly running: readonly string[];
  /** The text of all local journals. */
  readonly journals: string;
  readonly now: number;
}

export interface UninstallBlocker {
  readonly text: string;
  /** The commands that clear it. They run on a node unless they begin with `proxwarden`. */
  readonly commands: readonly string[];
}

/** Everything that still needs the token. Throws PveError. */
export async function uninstallBlockers(
  root: Pick<PveApi, 'haResources' | 'resources' | 'accounts' | 'guestDetail'>,
  { user, tokens, since = 0 }: CreatedResources,
  { cluster, state, running, journals, now }: LocalRecords & { readonly cluster: string },
  signal: AbortSignal,
): Promise<UninstallBlocker[]> {
  const [entries, { guests }, tasks] = await Promise.all([
    root.haResources({ signal }),
    root.resources({ signal }),
    root.accounts.tasks({ signal }),
  ]);
  const guards = entries.filter(hasGuardComment).map(({ sid }) => sid);
  const reserved = await Promise.all(
    guests
      .filter(({ vmid }) => isDrillVmid(vmid))
      .map(async (guest) => ({ guest, ...(await readRole(root, cluster, guest, signal)) })),
  );
  const protectedBackups = Object.entries(state.containers).flatMap(([name, record]) =>
    (record.kept ?? [])
      .filter((candidate) => candidate.cluster === cluster && candidate.refused === undefined)
      .map(({ volid }) => ({ name, volid })),
  );
  const ids = tokens.map((name) => `${user}!${name}`);
  const foreignTask = tasks.find(
    (taskListEntry) =>
      ids.includes(taskListEntry.user) &&
      now - taskListEntry.startedAt < DAY_MS &&
      // An earlier installation may have had a token of the same name. Task times are in whole seconds.
      taskListEntry.startedAt > since - 1_000 &&
      !journals.includes(taskListEntry.upid) &&
      // A rehearsal deletes its own backups without journaling each task.
      !(taskListEntry.type === 'imgdel' && isDrillVmid(Number.parseInt(taskListEntry.id, 10))),
  );
  return [
    ...running.map((id) => ({
      text: `operation ${id} has not finished; wait for it, or resume it`,
      commands: [RUN_ONCE],
    })),
    ...guards.map((sid) => ({
      text: `the autostart block ${sid} keeps an original stopped; bring its node online first, or remove the block with ${textOf(removeBlockStep(sid))} if the node will never return`,
      commands: [RUN_ONCE],
    })),
    ...reserved.flatMap(({ guest, ...reservedGuest }) => copyBlocker(guest, reservedGuest)),
    ...protectedBackups.map(({ name, volid }) => ({
      text: `the backup ${volid} is still protected because of an outage`,
      commands: [`proxwarden ack ${name}`, RUN_ONCE],
    })),
    ...(foreignTask === undefined
      ? []
      : [
          {
            text: `another host uses the token (it started a ${foreignTask.type} task on ${foreignTask.node} ${formatAgo(foreignTask.startedAt, now)}, which is in no local journal); uninstall ProxWarden on that host, and wait until the task is 24 h old`,
            commands: ['proxwarden uninstall'],
          },
        ]),
  ];
}

interface ReservedGuest {
  readonly role: GuestRole;
  /** The guest whose standby it is. */
  readonly owner: string | undefined;
}

function copyBlocker(guest: GuestView, { role, owner }: ReservedGuest): UninstallBlocker[] {
  const label = `${guestLabel(guest)} on ${guest.node}`;
  const destroy = [
    ...(guest.status === 'running' ? [guestCommand(guest, 'stop')] : []),
    guestCommand(guest, 'destroy'),
  ];
  if (role === 'standby' && owner !== undefined)
    return [{ text: `${label} is a standby`, commands: [`proxwarden standby drop ${owner}`] }];
  if (role === 'standby' || role === 'test')
    return [
      {
        text: `${label} is a ${role === 'test' ? 'test copy' : role}; delete it on that node`,
        commands: destroy,
      },
    ];
  if (role !== 'unknown') return [];
  return [
    {
      text: `the notes of ${label} are missing or unreadable, so it may be a guest in use; inspect it on that node, and delete it only if it is a test copy`,
      commands: [guestCommand(guest, 'config')],
    },
  ];
}

async function readRole(
  root: Pick<PveApi, 'guestDetail'>,
  cluster: string,
  guest: GuestView,
  signal: AbortSignal,
): Promise<ReservedGuest> {
  try {
    const { description } = await root.guestDetail(guest.node, guest.vmid, { signal, statusMs: 0 });
    return {
      role: roleOf(guest, parseGuestNotes(cluster, description)),
      owner: parseStandby(description)?.container,
    };
  } catch (error) {
    // A guest without a known role is kept, and named.
    rethrowUnlessRequestFailed(error, signal);
    return { role: roleOf(guest), owner: undefined };
  }
}

/**
 * Removes everything that still exists, except for a role that another user has. Returns what was removed. Throws
 * PveError.
 */
export async function removeCreatedResources(
  { accounts }: Pick<PveApi, 'accounts'>,
  created: CreatedResources,
  signal: AbortSignal,
): Promise<string[]> {
  const { user } = created;
  const options = { signal };
  const removed: string[] = [];
  const tokens = (await accounts.users(options)).get(user);
  for (const name of created.tokens)
    if (tokens?.some((token) => token.name === name) === true) {
      await accounts.removeToken(user, name, options);
      removed.push(`token ${user}!${name}`);
    }
  const isSameGrant = (
    a: CreatedResources['grants'][number],
    b: CreatedResources['grants'][number],
  ): boolean => a.path === b.path && a.role === b.role && a.who === b.who;
  for (const entry of await accounts.acl(options))
    if (created.grants.some((grant) => isSameGrant(grant, entry))) await accounts.revoke(entry, options);
  // Another token may have been added to the user since.
  const others = (await accounts.users(options)).get(user);
  if (created.madeUser && others?.length === 0) {
    await accounts.removeUser(user, options);
    removed.push(`user ${user}`);
  }
  if (created.pool && (await accounts.pools(options)).includes(DRILL_POOL)) {
    // Only an empty pool can be removed. Standbys that have taken over may still be in it.
    for (const vmid of await accounts.poolGuests(DRILL_POOL, options))
      await accounts.leavePool(DRILL_POOL, vmid, options);
    await accounts.removePool(DRILL_POOL, options);
    removed.push(`pool ${DRILL_POOL}`);
  }
  const [roles, acl] = [await accounts.roles(options), await accounts.acl(options)];
  for (const role of created.roles)
    if (roles.has(role) && !acl.some((entry) => entry.role === role)) {
      await accounts.removeRole(role, options);
      removed.push(`role ${role}`);
    }
  return removed;
}
