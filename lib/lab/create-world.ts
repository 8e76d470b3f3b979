/** Creates and connects the parts of a simulated cluster. */

import { Auth } from './api/access/auth.ts';
import { catchUp, takeBacklog } from './api/daemons.ts';
import { vzdumpJobs } from './api/storage/vzdump.ts';
import { populate } from './build.ts';
import { Checker } from './checker.ts';
import { startGuests } from './cluster/boot-hold.ts';
import { Databases } from './cluster/databases.ts';
import { Ha } from './cluster/ha.ts';
import { Nodes } from './cluster/nodes.ts';
import { Pmxcfs } from './cluster/pmxcfs.ts';
import { Statd } from './cluster/statd.ts';
import { Watchdog } from './cluster/watchdog.ts';
import { Core } from './core.ts';
import { Attached } from './guests/attached.ts';
import { ConfigLocks } from './guests/config-locks.ts';
import { Guests } from './guests/guests.ts';
import { lockFile } from './guests/kind.ts';
import { followHosts } from './hosted.ts';
import { Copying } from './storage/copying.ts';
import { runScheduler } from './storage/scheduler.ts';
import { expireLocksAtBoot, expireLocksLater, releaseLocks } from './storage/snapshot-locks.ts';
import { Storages } from './storage/storage.ts';
import { recordDestruction } from './storage/writes.ts';
import { Tasks } from './tasks.ts';
import type { LabOptions } from './types.ts';
import type { World } from './world.ts';

/** Returns the world of a lab, filled from its specification. */
export function createWorld(options: LabOptions): World {
  const { clock, world: spec, randomHex } = options;
  const core = new Core({ clock, speed: options.speed ?? 1, randomHex });
  const world: World = {
    spec,
    core,
    cfs: new Pmxcfs(
      spec.nodes.map((node) => node.name),
      options.configDir,
    ),
    nodes: new Nodes(core, spec),
    lan: options.lan ?? new Map(),
    storages: new Storages(core, spec, options.shelves ?? new Map()),
    tasks: new Tasks(core),
    checker: options.checker ?? new Checker(core),
    auth: new Auth(core, spec),
    attached: new Attached(spec),
    locks: new ConfigLocks(core, (vmid) => lockFile(world.guests.kindOf(vmid), vmid)),
    // Getters, because these parts belong to the world and also need it to reach the other parts.
    get guests() {
      return guests;
    },
    get ha() {
      return ha;
    },
    get databases() {
      return databases;
    },
    get copying() {
      return copying;
    },
    backlog: [],
    get statd() {
      return statd;
    },
    get watchdog() {
      return watchdog;
    },
  };
  const guests = new Guests(world);
  const ha = new Ha(world);
  const statd = new Statd(world);
  const watchdog = new Watchdog(world);
  const databases = new Databases(world);
  const copying = new Copying(world);
  world.storages.partialBytes = (storage, node) => copying.partialBytes(storage, node);
  populate(world);
  for (const { name, ip } of spec.nodes) world.lan.set(ip, world.nodes.get(name));
  world.storages.onRemoval = (disk, node) => recordDestruction(world, disk, node);
  world.cfs.onWrite = () => databases.written();
  core.onChange(() => databases.update());
  databases.update();
  for (const { name } of spec.nodes) statd.report(name);
  world.nodes.onUnhung = (node) => catchUp(world, node);
  world.nodes.onSilent = (node) => {
    watchdog.silent(node);
    statd.silent(node);
  };
  world.nodes.onReporting = (node) => statd.report(node);
  world.nodes.onPowerCut = (node) => {
    guests.starts.powerCut(node);
    databases.powerCut(node);
  };
  world.nodes.onPowerLoss = (node) => {
    watchdog.lost(node);
    statd.lost(node);
    takeBacklog(world, node);
    world.tasks.killNode(node);
    expireLocksLater(world, node);
    vzdumpJobs(world).nodeLost(node);
    copying.nodeLost(node);
    world.locks.nodeLost(node);
    guests.nodeLost(node);
  };
  world.nodes.onBooted = (node) => {
    expireLocksAtBoot(world, node);
    startGuests(world, node);
    watchdog.look();
    ha.rebalance();
  };
  world.tasks.onKill = (task) => {
    releaseLocks(world, task);
    vzdumpJobs(world).killed(task);
  };
  const noteQuorum = (): void =>
    world.cfs.setQuorate(world.nodes.standalone ? null : world.nodes.statuses().some((n) => n.quorate));
  noteQuorum();
  ha.onChange = () => {
    databases.written();
    watchdog.look();
  };
  world.nodes.onMembership = () => {
    noteQuorum();
    ha.membershipChanged();
    watchdog.look();
  };
  followHosts(world);
  if ((spec.scheduler ?? false) !== false) runScheduler(world);
  return world;
}
