/**
 * The owner, who keeps using Proxmox VE's own interface: `the owner clones copy 1 of web`. The number picks one of the
 * guest's copies, in the order of their vmids. An action that Proxmox VE refuses does nothing.
 */

import * as z from 'zod';
import { LabUnreachable } from '../../../lib/lab/types.ts';
import { isDrillVmid } from '../../../lib/model/copies/drill.ts';
import { guestPath } from '../../../lib/pve/calls.ts';
import { RENAMED } from './labs.ts';
import type { Stage } from './stage.ts';

type Guest = ReturnType<Stage['labs']['containers']>[number];
type Action = (stage: Stage, copy: Guest) => Promise<unknown>;

const Config = z.object({ data: z.record(z.string(), z.coerce.string()) });
const TASK_SECONDS = 300;
const MAC = /([0-9A-F]{2}:){5}[0-9A-F]{2}/i;

export const OWNER_ACTIONS: Readonly<Record<string, Action>> = {
  'replaces the notes of': (s, copy) => set(s, copy, 'description=Ask before an update.'),
  'adds to the notes of': async (s, copy) =>
    set(s, copy, `description=Ask before an update.\n${(await configOf(s, copy))['description'] ?? ''}`),
  'toggles onboot of': (s, copy) => {
    if (!copy.onboot) s.rules.owner.enabled(copy.vmid, s.clock.now());
    return set(s, copy, `onboot=${copy.onboot ? 0 : 1}`);
  },
  renames: (s, copy) => set(s, copy, nameField(copy, `${copy.hostname}${RENAMED}`)),
  'replaces the network card of': async (s, copy) => {
    const mac = `BC:24:11:0E:0E:${(copy.vmid % 251).toString(16).padStart(2, '0').toUpperCase()}`;
    return set(s, copy, `net0=${((await configOf(s, copy))['net0'] ?? '').replace(MAC, mac)}`);
  },
  starts: start,
  stops: async (s, copy) => {
    await s.labs.of(copy.node).stopByHand(copy.vmid, copy.node);
    s.rules.stopped(copy);
  },
  migrates: (s, copy) => {
    const target = s.labs
      .of(copy.node)
      .status()
      .nodes.find(({ name }) => name !== copy.node)?.name;
    const mode = copy.type === 'qemu' ? ['online=1', 'with-local-disks=1'] : ['restart=1'];
    return task(s, copy.node, 'POST', `${guestPath(copy.node, copy)}/migrate`, [`target=${target}`, ...mode]);
  },
  deletes: async (s, copy) => {
    if (copiesOf(s, copy.hostname).filter(({ vmid }) => !isDrillVmid(vmid)).length < 2) return;
    if (copy.state === 'running') await s.labs.of(copy.node).stopByHand(copy.vmid, copy.node);
    s.rules.destroyed(copy);
    s.rules.owner.deleted.add(copy.vmid);
    await task(s, copy.node, 'DELETE', guestPath(copy.node, copy), []);
  },
  'restores a backup over': async (s, copy) => {
    if (copy.state === 'running') await s.labs.of(copy.node).stopByHand(copy.vmid, copy.node);
    // The backup may have onboot=1.
    s.rules.owner.enabled(copy.vmid, s.clock.now());
    const isOnly = copiesOf(s, copy.hostname).length === 1;
    try {
      await restore(s, copy, copy.vmid, ['force=1']);
    } finally {
      // A failed restore deletes the container that it overwrites.
      if (!s.labs.containers().some(({ vmid }) => vmid === copy.vmid)) {
        s.rules.destroyed(copy);
        s.rules.owner.deleted.add(copy.vmid);
      }
      if (isOnly && copiesOf(s, copy.hostname).length === 0) s.rules.owner.wiped.add(copy.hostname);
    }
    if (copy.state === 'running') await start(s, copy);
  },
  // The lab cannot clone. A unique restore has the same result: the notes and tags, with new MAC addresses.
  clones: (s, copy) => createOwn(s, copy, 'clone', ['unique=1']),
  'restores for a test': (s, copy) => createOwn(s, copy, 'test', []),
  'starts a connected restore of': (s, copy) => createOwn(s, copy, 'connected', []),
  'creates a guest beside': (s, copy) => createOwn(s, copy, 'new', ['unique=1'], 'delete=description,tags'),
};

export async function ownerActs(stage: Stage, action = '', index = '', name = ''): Promise<void> {
  const act = OWNER_ACTIONS[action];
  if (act === undefined) throw new Error(`the owner cannot do that: ${action}`);
  const copies = copiesOf(stage, name);
  const copy = copies[(Number(index) - 1) % copies.length];
  const node = stage.labs.nodes().find((one) => one.name === copy?.node);
  if (copy === undefined || node?.quorate !== true || node.network !== 'up' || !node.api || node.hung) return;
  const done = new AbortController();
  try {
    // A task never ends if its node fails.
    await stage.run(
      Promise.race([act(stage, copy), stage.clock.sleep(3 * TASK_SECONDS * 1_000, done.signal)]),
    );
  } catch (error) {
    const isRefusal =
      error instanceof Error && /^(GET|PUT|POST|DELETE) \/|^(vz|qm)[a-z]+ /.test(error.message);
    if (!isRefusal && !(error instanceof LabUnreachable)) throw error;
    stage.note('lab', `refused: ${error.message}`);
  } finally {
    done.abort();
  }
}

/** Standbys and ProxWarden's own test restores are not among them: their notes ask to leave them alone. */
function copiesOf({ labs, rules }: Stage, name: string): Guest[] {
  const isCopy = ({ vmid, tags }: Guest): boolean => !isDrillVmid(vmid) || tags.includes('proxwarden');
  return labs
    .containers()
    .filter((guest) => guest.hostname === name && isCopy(guest) && !rules.owner.foreign.has(guest.vmid))
    .toSorted((a, b) => a.vmid - b.vmid);
}

function start({ labs, rules, clock }: Stage, { node, vmid }: Guest): Promise<void> {
  rules.owner.enabled(vmid, clock.now());
  return labs.of(node).startByHand(vmid, node);
}

/** Creates a guest on a free vmid, and starts it: with its link down, unless its name is `connected`. */
async function createOwn(
  stage: Stage,
  like: Guest,
  name: string,
  fields: string[],
  ...then: string[]
): Promise<void> {
  const taken = new Set(stage.labs.containers().map(({ vmid }) => vmid));
  const { owner } = stage.rules;
  const isFree = (vmid: number): boolean => !taken.has(vmid) && !owner.foreign.has(vmid);
  // The vmid of a deleted current copy is the hardest case. Proxmox VE proposes the lowest free one.
  const last = stage.state().containers[like.hostname]?.current?.vmid ?? like.vmid;
  let vmid = isFree(last) && !isDrillVmid(last) ? last : 101;
  while (!isFree(vmid)) vmid += 1;
  const own = { ...like, vmid };
  const [isUnique, isConnected] = [fields.includes('unique=1'), name === 'connected'];
  await restore(stage, like, vmid, [...fields, nameField(own, name), 'onboot=0']);
  owner.foreign.add(vmid);
  if (!isUnique && (vmid === last || (isConnected && owner.deleted.has(vmid)))) owner.lookalikes.add(vmid);
  if (name === 'clone' && vmid === last) owner.clonesInPlace.set(vmid, stage.stateOf(stage.who));
  if (isConnected || owner.lookalikes.has(vmid)) owner.temporary.add(vmid);
  const net = (await configOf(stage, own))['net0'] ?? '';
  const elsewhere = isUnique ? net.replace(/ip=[\d.]+/, 'ip=10.0.0.77') : net;
  if (!isConnected) await set(stage, own, `net0=${elsewhere},link_down=1`, 'onboot=1', ...then);
  await start(stage, own);
}

/** The owner deletes the restores that have a protected guest's address or vmid. */
export async function endTests(stage: Stage): Promise<void> {
  const { labs, rules } = stage;
  for (const guest of labs.containers().filter(({ vmid }) => rules.owner.temporary.has(vmid))) {
    const { node, vmid, state } = guest;
    if (state === 'running') await stage.run(labs.of(node).stopByHand(vmid, node));
    rules.destroyed(guest);
    await stage.run(task(stage, node, 'DELETE', guestPath(node, guest), ['purge=1']));
    rules.owner.foreign.delete(vmid);
  }
}

/** Restores the guest's newest backup, of whichever copy. */
function restore(
  stage: Stage,
  { node, type, vmid: of }: Guest,
  vmid: number,
  fields: string[],
): Promise<void> {
  const [newest] = stage.labs
    .of(node)
    .status()
    .backups.filter((backup) => backup.vmid % 100_000 === of % 100_000)
    .toSorted((a, b) => b.at - a.at);
  const archive =
    type === 'qemu' ? [`archive=${newest?.volid}`] : [`ostemplate=${newest?.volid}`, 'restore=1'];
  return task(stage, node, 'POST', `/nodes/${node}/${type}`, [
    `vmid=${vmid}`,
    'storage=local',
    ...archive,
    ...fields,
  ]);
}

async function task(
  { labs, clock }: Stage,
  node: string,
  method: string,
  path: string,
  fields: string[],
): Promise<void> {
  const lab = labs.of(node);
  const [upid] = /UPID:[^"]+/.exec(await lab.admin(method, path, fields)) ?? [];
  for (let second = 0; second < TASK_SECONDS; second += 1) {
    const status = await lab.admin('GET', `/nodes/${node}/tasks/${upid}/status`, []);
    if (status.includes('"exitstatus":"OK"')) return;
    if (status.includes('"exitstatus"')) break;
    await clock.sleep(1_000);
  }
  throw new Error(`${method} ${path}: the task did not succeed`);
}

function set({ labs }: Stage, guest: Guest, ...fields: string[]): Promise<string> {
  return labs.of(guest.node).admin('PUT', guestPath(guest.node, guest, 'config'), fields);
}

async function configOf({ labs }: Stage, guest: Guest): Promise<Record<string, string>> {
  const body = await labs.of(guest.node).admin('GET', guestPath(guest.node, guest, 'config'), []);
  return Config.parse(JSON.parse(body)).data;
}

function nameField({ type }: Guest, name: string): string {
  return `${type === 'qemu' ? 'name' : 'hostname'}=${name}`;
}
