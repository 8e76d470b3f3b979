/** The steps that change the clusters of a scenario, or the answers of their APIs. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { guestPath } from '../../../lib/pve/calls.ts';
import { parseDuration } from '../../../lib/util/units.ts';
import { garbler } from '../fuzz/garbler.ts';
import { arm } from './armed.ts';
import type { Stage } from './stage.ts';

/**
 * Splits the words of a command. `PLAN` stands for the last printed plan, `OP` for the newest operation, `BACKUP(vmid, n)` for
 * the n-th newest backup of a vmid.
 */
export function split(stage: Stage, words: string): string[] {
  return words
    .replaceAll(/\bPLAN\b/g, () => stage.log.lastPlan() ?? 'none')
    .replaceAll(/\bOP\b/g, () => stage.machines.lastOperation(stage.who) ?? 'none')
    .replaceAll(/BACKUP\((\d+),(\d+)\)/g, (_, vmid: string, n: string) =>
      stage.backup(Number(vmid), Number(n)),
    )
    .split(' ');
}

/** Makes a call with all privileges at some node's API, as an operator or a Proxmox job does. */
export async function admin(stage: Stage, call = ''): Promise<string> {
  const [method = 'GET', path = '', ...fields] = split(stage, call);
  const node = /^\/nodes\/([^/]+)/.exec(path)?.[1];
  const lab = node === undefined ? stage.lab : stage.labs.of(node);
  return stage.run(lab.admin(method, path, fields));
}

export async function backUp(stage: Stage, vmid = '', storage = ''): Promise<void> {
  const node = stage.labs.containers().find((c) => c.vmid === Number(vmid))?.node ?? '';
  await admin(
    stage,
    `POST /nodes/${node}/vzdump vmid=${vmid} storage=${storage} mode=snapshot compress=zstd`,
  );
  await stage.clock.advance(20_000);
}

/** Unlocks and destroys a guest, as `pct unlock` and `pct destroy` do. */
export async function destroy(stage: Stage, vmid = ''): Promise<void> {
  const guest = stage.lab.status().containers.find((c) => c.vmid === Number(vmid));
  if (guest === undefined) throw new Error(`guest ${vmid} does not exist`);
  await stage.run(stage.lab.unlockByHand(guest.vmid));
  stage.rules.destroyed(guest);
  await admin(stage, `DELETE ${guestPath(guest.node, guest)}`);
  await stage.clock.advance(5_000);
}

/** Does what the `ssh` command in the last alert does. */
export function putConfigBack({ lab, log, folder }: Stage): void {
  const [, path, file] = /`ssh root@\S+ 'cat > \/etc\/pve\/(\S+)' < '?([^\s']+)'?`/.exec(log.recent()) ?? [];
  if (path === undefined || file === undefined) throw new Error('the last command named no saved config');
  lab.writeConfig(path, readFileSync(join(folder, file), 'utf8'));
}

export function reach(stage: Stage, how = '', storage = '', node = ''): void {
  const lab = node === '' ? stage.lab : stage.labs.of(node);
  if (how === 'mount') lab.mount(storage, node === '' ? undefined : node);
  else lab.unmount(storage, node === '' ? undefined : node);
}

/** Nothing responds at the node's old address afterwards. */
export function readdress({ labs, network }: Stage, node = '', ip = ''): void {
  const lab = labs.of(node);
  lab.setAddress(node, ip);
  for (const known of [lab.addresses, network.nodes]) {
    // The nodes keep their order.
    const entries = [...known];
    assert.ok(known instanceof Map);
    known.clear();
    for (const [old, name] of entries) {
      if (name === node) labs.formerAddresses.add(old);
      known.set(name === node ? ip : old, name);
    }
  }
}

export function room(stage: Stage, how = '', storage = '', node = ''): void {
  const at = node === '' ? undefined : node;
  const lab = at === undefined ? stage.lab : stage.labs.of(at);
  if (how === 'fill') lab.fill(storage, at);
  else lab.drain(storage, at);
}

export function spoilChunk(stage: Stage, vmid = '', n = '', how = '', later = ''): void {
  const trouble = how === 'missing' || how === 'empty' ? how : 'corrupt';
  for (let nth = Number(n); nth >= (later === '' ? Number(n) : 1); nth -= 1)
    stage.lab.storages.spoilChunk(stage.backup(Number(vmid), nth), trouble);
}

export function verify(stage: Stage, vmid = '', n = '', result = ''): void {
  stage.lab.verify(stage.backup(Number(vmid), Number(n)), result === 'ok' ? 'ok' : 'failed');
}

export function job({ jobs }: Stage, id = '', vmids = ''): void {
  const one = jobs.find((j) => j.id === id);
  if (one === undefined) throw new Error(`no job ${id} in world.yaml`);
  one.vmids = vmids.split(',').map(Number);
}

export function attached(stage: Stage, vmid = ''): void {
  const found = stage.lab.attachedTo(Number(vmid));
  const type = stage.lab.status().containers.find((guest) => guest.vmid === Number(vmid))?.type;
  stage.note('lab', `${type === 'qemu' ? 'VM' : 'CT'} ${vmid}: ${found.join('; ') || 'nothing names it'}`);
}

export function byHand(stage: Stage, which = '', what: 'startByHand' | 'stopByHand'): Promise<void> {
  const { lab, vmid } = stage.labs.withGuest(which);
  return stage.run(lab[what](vmid));
}

export function crash({ labs }: Stage, which = ''): void {
  const { lab, vmid } = labs.withGuest(which);
  lab.crash(vmid);
}

export function plugs({ labs }: Stage, how = ''): void {
  const fire = how === 'well' ? undefined : arm(`plugs ${how}`);
  for (const lab of labs.all) {
    if (fire !== undefined) lab.onPlugFault = fire;
    lab.plugsDead = how === 'silent';
    lab.plugsStuck = how === 'stuck';
  }
}

export function plug({ labs }: Stage, name = '', how = ''): void {
  const lab = labs.all.find((one) => one.hasNode(name)) ?? labs.main;
  if (how !== 'well') lab.onPlugFault = arm(`plug ${name} ${how}`);
  if (how === 'bypassed') lab.bypassed.add(name);
  else lab.bypassed.delete(name);
  if (how === 'stuck') lab.stuck.add(name);
  else lab.stuck.delete(name);
}

/** Changes this percentage of all answers on their way. */
export function garbled({ labs }: Stage, percent = '', seed = ''): void {
  const [garble, fire] = [garbler(Number(percent) / 100, Number(seed)), arm('answers are garbled')];
  labs.garble = (response, from) => {
    const changed = garble(response, from);
    if (changed !== response) fire();
    return changed;
  };
}

export function noFaults({ labs }: Stage): void {
  labs.traps.splice(0);
  labs.garble = null;
}

/** Delays the matching calls. */
export function slow(stage: Stage, times = '', pattern = '', time = ''): void {
  stage.labs.traps.push({
    pattern: new RegExp(pattern),
    times: Number(times),
    when: 'before',
    spring: () => parseDuration(time),
  });
}

/**
 * The answer to the matching calls. `500 got timeout`; `lost`: the call is carried out, but its answer never comes; `nothing`:
 * the call never arrives.
 */
export function fault(stage: Stage, times = '', pattern = '', answer = ''): void {
  const status = /^(\d{3}) (.*)$/.exec(answer);
  stage.labs.traps.push({
    pattern: new RegExp(pattern),
    times: times === '' ? null : Number(times),
    when: answer === 'lost' ? 'after' : 'before',
    spring: () =>
      status === null
        ? 'lost'
        : {
            status: Number(status[1]),
            statusText: status[2] ?? '',
            headers: { 'content-type': 'application/json' },
            body: JSON.stringify({ data: null, message: `${status[2] ?? ''}\n` }),
          },
  });
}
