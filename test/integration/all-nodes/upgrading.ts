/** A cluster of the lab that has run the previous release, and is being upgraded. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { TestContext } from 'node:test';
import { gunzipSync } from 'node:zlib';
import * as z from 'zod';
import { STATE_FORMAT } from '../../../lib/model/state/release.ts';
import { buildPreviousRelease, PREVIOUS, runReleaseOn } from '../../support/harness/previous-release.ts';
import type { Stage } from '../../support/harness/stage.ts';
import { SHOW } from '../../support/switches.ts';
import { clusterOf, PHONE, type Play } from './cluster.ts';

const release = await buildPreviousRelease();
export const skip =
  release === null && `this clone lacks commit ${PREVIOUS.commit}; run \`git fetch --unshallow\``;

/** The formats of the state before and after the upgrade. */
export const [OLD, NEW] = [PREVIOUS.format, STATE_FORMAT];

export interface Upgrading {
  readonly play: Play;
  readonly upgrade: (...nodes: readonly string[]) => void;
  /** The format of the state in /etc/pve of that node. */
  readonly format: (node: string) => number;
  readonly news: () => Message[];
  readonly titles: () => string[];
}

interface Message {
  readonly title: string;
  readonly message: string;
}

/** Returns the hosts that still run the previous release. */
export function withPrevious(stage: Stage, hosts: readonly string[]): Set<string> {
  return runReleaseOn(stage, hosts, release ?? assert.fail());
}

/** What the phone has received since the last call. */
export function newsOn({ ntfy }: Stage): Message[] {
  const received = ntfy.received.splice(0);
  if (SHOW) console.log(received);
  return received;
}

export function formatOn(stage: Stage, node: string): number {
  const path = stage.machines.clusterFs?.real(node, '/etc/pve/proxwarden/state.json.gz') ?? '';
  return z.object({ version: z.number() }).parse(JSON.parse(String(gunzipSync(readFileSync(path))))).version;
}

export async function olderCluster(
  t: TestContext,
  size: number,
  options: Parameters<typeof clusterOf>[2] = {},
): Promise<Upgrading> {
  let older = new Set<string>();
  const play = await clusterOf(t, size, {
    to: PHONE.replace('true', 'false'),
    prepare: (stage) => void (older = withPrevious(stage, ['pve1', 'pve2', 'pve3'])),
    ...options,
  });
  const { stage } = play;
  assert.equal(formatOn(stage, 'pve1'), OLD);
  newsOn(stage);
  return {
    play,
    upgrade: (...nodes) => nodes.forEach((node) => older.delete(node)),
    format: (node) => formatOn(stage, node),
    news: () => newsOn(stage),
    titles: () => newsOn(stage).map(({ title }) => title),
  };
}
