/** Nodes without a NAS that have the installer's layout of a 256 GB disk. Sizes are GiB; an archive has 60% of the data. */

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { container, LOCAL, LVM, nodeHome, PHONE, type Replies } from './init-node-stage.ts';

const GIB = 2 ** 30;
const SYSTEM_MIB = 69_300;
export const RESERVE = SYSTEM_MIB / 1024 / 10;

export function ct(vmid: number, name: string, node: string, used: number, more: object = {}) {
  return {
    ...container(vmid, name, node),
    diskMiB: Math.ceil(used * 1.5 + 1) * 1024,
    usedMiB: Math.round(used * 1024),
    ...more,
  };
}

export function vm(vmid: number, name: string, node: string, disk: number, used: number, memory = 1) {
  return ct(vmid, name, node, used, { diskMiB: disk * 1024, memoryMiB: memory * 1024, agent: true });
}

export async function archiveHome(t: TestContext, world: object, { pool = 141 } = {}) {
  const home = await nodeHome(t, {
    nodes: ['pve1', 'pve2'],
    storages: [
      { ...LOCAL, sizeMiB: SYSTEM_MIB },
      { ...LVM, sizeMiB: pool * 1024 },
    ],
    throughputMiB: 830,
    containers: [],
    jobs: [],
    backups: [],
    ...world,
  });
  const { stage, steps, run } = home;
  const { storages } = stage.lab;
  const nodes = stage.lab.nodeStatus().map(({ name }) => name);
  const free = (node: string): number => storages.usage(storages.demand('local', node), node).avail / GIB;
  const lowest = new Map<string, number>();
  const measure = (): void => {
    for (const node of nodes) lowest.set(node, Math.min(free(node), lowest.get(node) ?? Infinity));
  };
  // A disk is fullest when a backup ends, or a copy arrives.
  const { partialArchives } = storages;
  const [endBackup, addArchive] = [
    partialArchives.delete.bind(partialArchives),
    storages.addArchive.bind(storages),
  ];
  partialArchives.delete = (file) => (measure(), endBackup(file));
  storages.addArchive = (archive) => (addArchive(archive), measure());
  const inbox: string[] = [];
  const { onReceived } = stage.ntfy;
  stage.ntfy.onReceived = (message) => {
    onReceived?.(message);
    inbox.push(`${message.title}: ${message.message}`.replaceAll(/\s+/g, ' '));
  };
  const running = (name: string) => stage.labs.running().find(({ hostname }) => hostname === name);
  const polls = async (minutes: number): Promise<void> => {
    const on = stage.lab.nodeStatus().flatMap(({ name, power }) => (power === 'on' ? name : []));
    for (let minute = 0; minute < minutes; minute += 1) await steps(`cron on ${on.join(' ')}`, 'join');
  };
  return {
    ...home,
    free,
    inbox,
    polls,
    running,
    lowest: (node: string): number => (measure(), lowest.get(node) ?? 0),
    async init(replies: Replies = []) {
      const result = await run('init', [...replies, ...PHONE]);
      await polls(2);
      inbox.length = 0;
      return result;
    },
    /** Each takes a day. The service polls only while there is work, which saves CPU time. */
    async nights(this: void, count: number, minutes = 4): Promise<void> {
      for (let night = 0; night < count; night += 1) {
        await steps('wait 24h');
        await polls(minutes);
      }
    },
    /** The nodes other than its own that have an archive of the running guest from the last day. */
    keepers(name: string): string[] {
      const { vmid, node: own } = running(name) ?? {};
      const fresh = storages.archives.filter(
        (each) => each.vmid === vmid && stage.clock.now() - each.at < 86_400_000,
      );
      return [...new Set(fresh.flatMap(({ node }) => (node === null || node === own ? [] : node)))];
    },
    /** `pve1` fails, and the owner confirms that on pve2. */
    async outage(): Promise<void> {
      await steps('kill pve1');
      await polls(4);
      const { code, text } = await run('failover --node pve1', [[/./, 'yes']]);
      assert.equal(code, 0, text);
    },
    grow(name: string, used: number): void {
      const disk = storages.disks.find(({ vmid }) => vmid === running(name)?.vmid);
      assert.ok(disk !== undefined);
      disk.content = { ...disk.content, usedMiB: Math.round(used * 1024) };
    },
    /** Other files leave that much free on the node's system disk. The result deletes them. */
    squeeze(this: void, node: string, left: number): () => void {
      const bytes = (free(node) - left) * GIB;
      const file = { storage: 'local', node, since: Infinity, bytes: () => bytes };
      partialArchives.add(file);
      return () => void endBackup(file);
    },
    backups: (vmid: number): number =>
      stage.labs.calls.filter((call) => new RegExp(`^POST \\S*/vzdump .*\\b${vmid}\\b`).test(call)).length,
  };
}
