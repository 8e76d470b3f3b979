/**
 * Sets and removes the HA guard, an inert HA entry that blocks autostart (docs/dev/proxmox.md,
 * “Autostart block”). If a `disabled` entry is not bound to its failed node, HA moves the guest to an online node
 * within about a minute. An unbound `disabled` entry therefore never exists, even if a run is killed. With a group
 * (8.x), the entry names the group from its creation. A rule (9.x) requires an existing entry, so the entry starts as
 * `ignored`, which blocks nothing and is harmless.
 *
 * A cluster upgraded to 9.x refuses rules until its groups are migrated, and a failed node delays that. There the guard
 * uses a group, which the migration converts to a strict rule.
 */

import {
  guardComment,
  guardGroup,
  guardRule,
  supportsHaRules,
  hasGuardComment,
  isStrictRule,
  findGuard,
} from '../../decide/copies/ha-guard.ts';
import { guestLabel, haSid } from '../../model/cluster/guest-kind.ts';
import type { HaEntry, HaGroup, HaRule } from '../../model/cluster/ha.ts';
import type { Copy } from '../../model/decision.ts';
import type { PveApi } from '../../pve/api.ts';
import { isAlreadyExists, isGroupsGone, isGroupsInForce } from '../../pve/http/failure.ts';
import { FailedError, PveError } from '../../util/errors.ts';
import type { ActContext } from '../operation/context.ts';
import { writeAndVerify } from '../operation/read-back.ts';

type Original = Pick<Copy, 'node' | 'vmid' | 'type'>;

/**
 * Sends a write and tolerates "already exists". Another host may have been faster, or the response may have been lost,
 * so only the state that is read back counts.
 */
async function writeUnlessPresent(
  context: ActContext,
  api: PveApi,
  what: string,
  { write, holds }: { write: () => Promise<void>; holds: () => Promise<boolean> },
): Promise<void> {
  try {
    await writeAndVerify(context, { api, what: `creation of ${what}`, write, isApplied: holds });
  } catch (error) {
    if (!isAlreadyExists(error)) throw error;
  }
}

/**
 * Sets the guard and reads it back. Idempotent: completes a partial guard left by a killed run. Returns a message.
 * Throws FailedError if the guard is missing afterwards, and PveError if Proxmox VE refuses it.
 */
export async function setGuard(
  context: ActContext,
  api: PveApi,
  original: Original,
  operation: string,
): Promise<string> {
  const { node } = original;
  const rules = supportsHaRules(await api.version({ signal: context.signal }));
  await (rules ? setRuleGuard : setGroupGuard)(context, api, original, operation);
  return `autostart block ${haSid(original)} is set, so ${guestLabel(original)} will not start when ${node} recovers`;
}

/** Takes ownership of another host's guard, so that it remains when that host yields and rolls back. Idempotent. */
export async function takeOverGuard(
  context: ActContext,
  api: PveApi,
  { vmid, type }: Original,
  operation: string,
): Promise<void> {
  const sid = haSid({ vmid, type });
  const isOwn = async (): Promise<boolean> => {
    const entry = await findHaEntry(context, api, sid);
    return entry === undefined || entry.comment.includes(operation);
  };
  if (await isOwn()) return;
  await writeAndVerify(context, {
    api,
    what: `comment update of HA entry ${sid}`,
    write: () => api.setHaComment(sid, guardComment(operation), { signal: context.signal }),
    isApplied: isOwn,
  });
}

async function setGroupGuard(
  context: ActContext,
  api: PveApi,
  { node, vmid, type }: Original,
  operation: string,
): Promise<void> {
  const { signal } = context;
  const group = guardGroup(node);
  const sid = haSid({ vmid, type });
  const findGroup = async () => (await api.haGroups({ signal })).find((g) => g.group === group);
  if ((await findGroup()) === undefined)
    await writeUnlessPresent(context, api, `HA group ${group}`, {
      write: () => api.createHaGroup(group, [node], { signal }),
      holds: async () => (await findGroup()) !== undefined,
    });
  const existing = await findGroup();
  if (existing === undefined) throw new FailedError(`HA group ${group} disappeared after it was created`);
  if (!existing.restricted || existing.nodes.length !== 1 || existing.nodes[0] !== node)
    throw new FailedError(
      `HA group ${group} is not restricted to ${node} alone, so the HA manager could start the guest elsewhere`,
    );
  const findEntry = () => findHaEntry(context, api, sid);
  if ((await findEntry()) === undefined)
    await writeUnlessPresent(context, api, `the HA entry ${sid}`, {
      write: () =>
        api.createHaResource(sid, { state: 'disabled', group, comment: guardComment(operation) }, { signal }),
      holds: async () => (await findEntry()) !== undefined,
    });
  const after = await findEntry();
  if (after === undefined || after.state !== 'disabled' || after.group !== group)
    throw new FailedError(
      `cannot verify the autostart block ${sid} on ${node}: its HA entry is ${describeEntry(after)}`,
    );
}

async function setRuleGuard(
  context: ActContext,
  api: PveApi,
  original: Original,
  operation: string,
): Promise<void> {
  const { signal } = context;
  const { node } = original;
  const sid = haSid(original);
  const comment = guardComment(operation);
  const findEntry = () => findHaEntry(context, api, sid);
  const findRule = () => ruleOf(context, api, original);
  const before = await findEntry();
  if (before !== undefined && before.group !== null) return setGroupGuard(context, api, original, operation);
  if (before === undefined)
    await writeUnlessPresent(context, api, `the HA entry ${sid}`, {
      write: () => api.createHaResource(sid, { state: 'ignored', comment }, { signal }),
      holds: async () => (await findEntry()) !== undefined,
    });
  const entry = await findEntry();
  if (entry === undefined || !hasGuardComment(entry) || !['ignored', 'disabled'].includes(entry.state))
    throw new FailedError(
      `cannot verify the autostart block ${sid} on ${node}: its HA entry is ${describeEntry(entry)}`,
    );
  if ((await findRule()) === undefined) {
    // If the entry is already `disabled`, someone has removed its rule.
    await setState(context, api, entry, 'ignored');
    const rule = guardRule(original);
    try {
      await writeUnlessPresent(context, api, `HA rule ${rule}`, {
        write: () => api.createHaRule(rule, { nodes: [node], resources: [sid], comment }, { signal }),
        holds: async () => (await findRule()) !== undefined,
      });
    } catch (error) {
      if (!isGroupsInForce(error)) throw error;
      // An entry can be assigned to a group only when it is created.
      await removeEntry(context, api, sid);
      return setGroupGuard(context, api, original, operation);
    }
  }
  assertStrict(await findRule(), original);
  const now = await findEntry();
  if (now !== undefined) await setState(context, api, now, 'disabled');
  const [after, bound] = [await findEntry(), await findRule()];
  if (after === undefined || after.state !== 'disabled')
    throw new FailedError(
      `cannot verify the autostart block ${sid} on ${node}: its HA entry is ${describeEntry(after)}`,
    );
  if (bound === undefined || !isStrictRule(bound, original)) await setState(context, api, after, 'ignored');
  assertStrict(bound, original);
}

/** The rule that binds the guard, or else the rule with our name, whatever it contains. */
async function ruleOf({ signal }: ActContext, api: PveApi, original: Original): Promise<HaRule | undefined> {
  const rules = await api.haRules({ signal });
  return (
    rules.find((rule) => isStrictRule(rule, original)) ??
    rules.find((rule) => rule.rule === guardRule(original))
  );
}

function assertStrict(rule: HaRule | undefined, original: Original): asserts rule is HaRule {
  if (rule === undefined)
    throw new FailedError(`HA rule ${guardRule(original)} disappeared after it was created`);
  if (!isStrictRule(rule, original))
    throw new FailedError(
      `HA rule ${rule.rule} does not bind ${haSid(original)} strictly to ${original.node} alone, so the HA manager could start the guest elsewhere`,
    );
}

function describeEntry(entry: HaEntry | undefined): string {
  return entry === undefined ? 'missing' : `${entry.state} in ${entry.group ?? 'no group'}`;
}

async function findHaEntry({ signal }: ActContext, api: PveApi, sid: string): Promise<HaEntry | undefined> {
  return (await api.haResources({ signal })).find((e) => e.sid === sid);
}

async function setState(
  context: ActContext,
  api: PveApi,
  { sid, state: before }: HaEntry,
  state: 'ignored' | 'disabled',
): Promise<void> {
  if (before === state) return;
  await writeAndVerify(context, {
    api,
    what: `change of the HA entry ${sid} to ${state}`,
    write: () => api.setHaState(sid, state, { signal: context.signal }),
    isApplied: async () => (await findHaEntry(context, api, sid))?.state === state,
  });
}

/**
 * Removes our guard, partial or complete, and the group or rule that binds it, even if its entry is already gone.
 * Leaves entries that are not ours. With `setBy`, removes only that operation's guard, because another host may have
 * set one first and rely on it. Idempotent. Resolves to whether there was anything to remove.
 *
 * Without the guard the guest starts with its node, so a superseded copy needs onboot=0 first.
 */
export async function removeGuard(
  context: ActContext,
  api: PveApi,
  original: Original,
  setBy?: string,
): Promise<boolean> {
  const { signal } = context;
  const rules = supportsHaRules(await api.version({ signal }));
  const [ha, haRules, haGroups] = await Promise.all([
    api.haResources({ signal }),
    rules ? api.haRules({ signal }) : [],
    groupsOf(context, api),
  ]);
  const found = findGuard({ ha, haRules, haGroups }, original);
  if (found === null) return false;
  const { entry, rule, group } = found;
  if (entry !== null && setBy !== undefined && !entry.comment.includes(setBy)) return false;
  // Deleting the entry also deletes its rule, or only removes it from a rule that has other entries.
  if (entry !== null) await removeEntry(context, api, entry.sid);
  if (entry === null && rule !== null) await removeRule(context, api, rule.rule);
  if (group !== null) await removeGroup(context, api, group.group);
  return true;
}

async function groupsOf({ signal }: ActContext, api: PveApi): Promise<HaGroup[]> {
  try {
    return await api.haGroups({ signal });
  } catch (error) {
    if (isGroupsGone(error)) return [];
    throw error;
  }
}

async function removeEntry(context: ActContext, api: PveApi, sid: string): Promise<void> {
  await writeAndVerify(context, {
    api,
    what: `removal of the HA entry ${sid}`,
    write: () => api.deleteHaResource(sid, { signal: context.signal }),
    isApplied: async () => (await findHaEntry(context, api, sid)) === undefined,
  });
}

async function removeRule(context: ActContext, api: PveApi, rule: string): Promise<void> {
  const { signal } = context;
  await writeAndVerify(context, {
    api,
    what: `removal of HA rule ${rule}`,
    write: () => api.deleteHaRule(rule, { signal }),
    isApplied: async () => !(await api.haRules({ signal })).some((r) => r.rule === rule),
  });
}

async function removeGroup(context: ActContext, api: PveApi, group: string): Promise<void> {
  const { signal } = context;
  try {
    await writeAndVerify(context, {
      api,
      what: `removal of HA group ${group}`,
      write: () => api.deleteHaGroup(group, { signal }),
      isApplied: async () => !(await api.haGroups({ signal })).some((g) => g.group === group),
    });
  } catch (error) {
    // Someone has added another entry to the group. A leftover empty group is harmless.
    if (!(error instanceof PveError) || error.outcome !== 'refused') throw error;
    context.reporter.report({
      kind: 'note',
      level: 'debug',
      container: null,
      text: `HA group ${group} was not removed: ${error.message}`,
    });
  }
}
