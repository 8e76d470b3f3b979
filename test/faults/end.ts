/** Describes the end of a story: everything that a later run or an operator would find. */

import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { guestLabel, type GuestRef } from '../../lib/model/cluster/guest-kind.ts';
import { parseLineage } from '../../lib/model/copies/lineage.ts';
import { guestPath } from '../../lib/pve/calls.ts';
import { openOperations } from '../../lib/state/operations.ts';
import type { Stage } from '../support/harness/stage.ts';
import type { StagedLab } from '../support/harness/staged-lab.ts';

export interface End {
  /** The exit code of the last run. */
  readonly exit: number | null;
  readonly copies: string[];
  readonly backups: string[];
  /** The autostart blocks in the HA manager. */
  readonly guards: string[];
  /** Configs that were moved aside. */
  readonly aside: string[];
  /** The state's record of each guest. */
  readonly state: string[];
  /** Journals of operations that have not ended. */
  readonly running: string[];
}

const Config = z.object({ data: z.looseObject({ description: z.string().optional() }) });
const Entries = z.object({
  data: z.array(
    z.looseObject({
      sid: z.string().optional(),
      group: z.string().optional(),
      rule: z.string().optional(),
    }),
  ),
});
const Version = z.object({ data: z.object({ version: z.string() }) });

export async function endOf(stage: Stage): Promise<End> {
  const { labs } = stage;
  const operations = (['operations', 'drills', 'rehearsals', 'standbys'] as const).flatMap(
    (name) =>
      openOperations(stage.stateOf(stage.who), { clock: stage.clock, folder: name }).list().operations,
  );
  const state = stage.state();
  return {
    exit: stage.exit,
    copies: await copies(stage),
    backups: backups(stage),
    guards: await guards(stage),
    aside: labs.all.flatMap((lab) => [...lab.files('proxwarden/retired')].map(withoutIds)),
    state: Object.entries(state.containers).map(([name, { current, error, attempts, autoFailovers }]) =>
      [
        `${name} at ${current === null ? 'nowhere' : `${current.cluster}/${current.node}/${current.vmid}@${current.epoch}`}`,
        `${autoFailovers.length} of ${state.failovers.length} failovers`,
        ...(error === null ? [] : ['error state']),
        ...(attempts.length === 0 ? [] : ['leftover attempt']),
      ].join(', '),
    ),
    running: operations.filter((op) => op.status === 'running').map((op) => `${op.kind} of ${op.container}`),
  };
}

/** Temp files of killed writers in the state directory. */
export function temps(stage: Stage): string[] {
  const folder = stage.stateOf(stage.who);
  return ['.', 'operations', 'drills', 'rehearsals', 'standbys', 'plans']
    .map((name) => join(folder, name))
    .filter((place) => existsSync(place))
    .flatMap((place) =>
      readdirSync(place)
        .filter((name) => name.endsWith('.tmp'))
        .map((name) => join(place, name)),
    );
}

async function copies(stage: Stage): Promise<string[]> {
  const { labs } = stage;
  const found = [];
  for (const { vmid, node, ...copy } of labs.containers()) {
    const running = labs
      .running()
      .find((runningCopy) => runningCopy.vmid === vmid && runningCopy.node === node);
    const answers = running?.services.every((service) => service.up) === true;
    found.push(
      [
        `${copy.hostname} as ${guestLabel({ vmid, type: copy.type })} on ${node}: ${copy.state}`,
        answers ? 'answers' : 'silent',
        `onboot ${copy.onboot ? 1 : 0}`,
        await lineOf(stage, node, { vmid, type: copy.type }),
        `tags ${copy.tags.join(' ')}`,
      ].join(', '),
    );
  }
  return found.toSorted();
}

async function lineOf(stage: Stage, node: string, guest: GuestRef): Promise<string> {
  if (stage.labs.nodes().find((nodeStatus) => nodeStatus.name === node)?.api !== true) return 'unread';
  const { data } = await read(stage.labs.of(node), stage, guestPath(node, guest, 'config'), Config);
  const line = parseLineage(data.description ?? '');
  return line === null ? 'no line' : `epoch ${line.epoch} ${line.phase}`;
}

function backups({ labs }: Stage): string[] {
  const counts = new Map<string, number>();
  for (const one of labs.backups()) {
    const name = `of ${one.vmid}${one.protected ? ', protected' : ''}`;
    counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  return [...counts].map(([name, count]) => `${count} ${name}`).toSorted();
}

export async function guards(stage: Stage): Promise<string[]> {
  const found = [];
  for (const lab of stage.labs.all) {
    if (lab.quorateNode === undefined) continue;
    const { version } = (await read(lab, stage, '/version', Version)).data;
    for (const what of ['resources', version.startsWith('8.') ? 'groups' : 'rules'])
      for (const { sid, group, rule } of (await read(lab, stage, `/cluster/ha/${what}`, Entries)).data)
        found.push(`${what}: ${sid ?? ''} ${group ?? rule ?? ''}`);
  }
  return found.toSorted();
}

async function read<T>(lab: StagedLab, stage: Stage, path: string, schema: z.ZodType<T>): Promise<T> {
  return schema.parse(JSON.parse(await stage.run(lab.admin('GET', path, []))));
}

function withoutIds(path: string): string {
  return path.replaceAll(/op-\d{8}T\d{6}-[0-9a-f]{6}/g, 'OP');
}
