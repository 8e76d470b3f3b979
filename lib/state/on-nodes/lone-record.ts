/** The files of the marker rule (model/cluster/boot-hold.ts). Configs may contain secrets. Throws StateError. */

import { rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import { LONE_RECORD, MARKER_PREFIX } from '../../model/cluster/boot-hold.ts';
import type { ConfigFiles } from '../../model/cluster/local-node.ts';
import { isClusterFsRunning } from '../../system/shared-files.ts';
import { fileExists } from '../../util/cluster-files.ts';
import { createDirectory } from '../../util/directory.ts';
import { StateError } from '../../util/errors.ts';
import { DurableJson, fileFailure, readText, writeDurable } from '../directory/durable.ts';
import { stateLocation } from '../directory/location.ts';
import { hasQuorum, readMembers, readMembership } from '../directory/members.ts';
import type { StateStore } from '../store.ts';

const LoneRecord = z.object({
  version: z.literal(1),
  peer: z.string(),
  /** The boot during which this node last had quorum alone. */
  bootedAt: z.number(),
  /** When a poll first found that it is no longer alone. */
  rejoinedAt: z.number().optional(),
  /** The shared state has gone back in time, and the repair is still due. There may be no marker. */
  isReplaced: z.literal(true).optional(),
  /** The files when the node began to run alone, and as it last saw them. */
  first: z.record(z.string(), z.string()),
  last: z.record(z.string(), z.string()),
});
export type LoneRecord = z.infer<typeof LoneRecord>;

function recordFile(): DurableJson<LoneRecord> {
  return new DurableJson(LONE_RECORD, {
    schema: LoneRecord,
    version: 1,
    ifDamaged: 'refuse',
    what: 'record of configs',
    advice: 'move the file away',
    indent: 0,
  });
}

export function readLoneRecord(): LoneRecord | null {
  return recordFile().read();
}

export function writeLoneRecord(record: LoneRecord): void {
  createParent(LONE_RECORD);
  recordFile().write(record);
}

export function removeLoneRecord(): void {
  remove(LONE_RECORD);
}

export interface Members {
  readonly node: string;
  readonly others: readonly string[];
  readonly online: readonly string[];
}

/** Null: this node has no quorum, or the state is not the one that the boot hold knows. */
export function quorateMembers(stateDir: string): Members | null {
  if (stateLocation(stateDir).dir !== dirname(MARKER_PREFIX) || process.getuid?.() !== 0) return null;
  if (!isClusterFsRunning() || !hasQuorum()) return null;
  const { node, online } = readMembership();
  return { node, online, others: Object.keys(readMembers().nodelist ?? {}).filter((name) => name !== node) };
}

/** Counts nodes, not votes. */
export function lacksMajority({ others, online }: Members): boolean {
  return 2 * online.length <= others.length + 1;
}

export function hasMarker(node: string): boolean {
  return fileExists(MARKER_PREFIX + node);
}

export function hasPeerMarker(stateDir: string): boolean {
  return quorateMembers(stateDir)?.others.some(hasMarker) === true;
}

/** Returns a test for whether the configs have needed a repair since this call. Another process may have made it. */
export function watchForRepair(store: Pick<StateStore, 'dir' | 'read'>): () => boolean {
  if (quorateMembers(store.dir) === null) return () => false;
  const repaired = (): string =>
    Object.values(store.read().containers)
      .flatMap(({ repairedEpoch }) => repairedEpoch ?? [])
      .join();
  const [wasDue, before] = [isRepairDue(store.dir), repaired()];
  return () => wasDue || isRepairDue(store.dir) || repaired() !== before;
}

function isRepairDue(stateDir: string): boolean {
  try {
    return hasPeerMarker(stateDir) || readLoneRecord()?.isReplaced === true;
  } catch (error) {
    // A damaged record must not end the poll. Each run reports it when it follows the marker rule.
    if (error instanceof StateError) return false;
    throw error;
  }
}

export function createMarker(node: string, peer: string): void {
  if (readText(MARKER_PREFIX + node) !== peer) writeDurable(MARKER_PREFIX + node, peer);
}

export function removeMarker(node: string): void {
  remove(MARKER_PREFIX + node);
}

/** Saves files for the operator, in the layout of /etc/pve. Returns their directory. */
export function keepLostFiles(local: string, files: ConfigFiles, now: number): string {
  const dir = join(local, 'lost', new Date(now).toISOString().slice(0, 16).replaceAll(/[-:]/g, ''));
  for (const [path, text] of Object.entries(files)) {
    createParent(join(dir, path));
    writeDurable(join(dir, path), text);
  }
  return dir;
}

function createParent(path: string): void {
  try {
    createDirectory(dirname(path), 0o700);
  } catch (error) {
    throw fileFailure(path, `create ${dirname(path)}`, error);
  }
}

function remove(path: string): void {
  try {
    rmSync(path, { force: true });
  } catch (error) {
    throw fileFailure(path, `remove ${path}`, error);
  }
}
