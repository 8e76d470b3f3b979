/**
 * Scores both errors on an online node: waiting too long, and acting without need. `ONLY=WORD` plays the rows whose
 * name contains that word, and writes no table.
 */

import { MINUTE_MS } from '../../lib/util/units.ts';
import { withBlocks } from '../support/harness/inventory.ts';
import { Stage } from '../support/harness/stage.ts';
import { carryOut, playOn } from '../support/harness/steps.ts';
import { WorldFile } from '../support/harness/world.ts';
import { ONLY, SHOW } from '../support/switches.ts';
import { FAULT_ROWS, type Actions, type FaultRow, TROUBLE_MINUTES } from './fault-rows.ts';
import type { BenchOptions } from './measure.ts';

const TOLERANCE = 1.25;
/** The polls continue for this long after the result, so that a late action is counted too. */
const AFTERMATH_MS = 3 * MINUTE_MS;

interface Score {
  /** Infinity: no result within twice the goal, or the command has not helped. */
  readonly seconds: number;
  readonly needless: Actions;
}

function stageOf({ isVm, isZfs, hasPlugs, shutdownSeconds }: FaultRow, names: readonly string[]): Stage {
  const guestOf = (name: string, vmid: number, node: string) => ({
    vmid,
    name,
    node,
    storage: 'pool',
    diskMiB: 4000,
    usedMiB: 1000,
    serves: [`http 10.0.20.${vmid}:80`],
  });
  const own = names.map((name, index) => ({ ...guestOf(name, 101 + index, 'pve1'), shutdownSeconds }));
  const other = guestOf('other', 151, 'pve2');
  const all = [...own, other];
  const world = WorldFile.parse({
    throughputMiB: 100,
    memoryUse: 0.5,
    storages: [
      { id: 'pool', type: isZfs === true ? 'zfspool' : 'lvmthin', content: ['rootdir', 'images'] },
      { id: 'media', type: 'nfs', content: ['iso'], shared: true },
      { id: 'nas', type: 'nfs', content: ['backup'], shared: true },
    ],
    ...(isVm === true
      ? { containers: [other], vms: own.map((vm) => ({ ...vm, bootSeconds: 25 })) }
      : { containers: all }),
    backups: all.map(({ vmid }) => ({ vmid, age: '4h' })),
  });
  const entries = all.map(
    ({ name, vmid, node }) =>
      `  ${name}: { vmid: ${vmid}, nodes: [${node === 'pve1' ? 'pve2' : 'pve1'}, pve3], checks: [http: 'http://10.0.20.${vmid}/'] }`,
  );
  const inventory = withBlocks(`cluster: home
api: $three-nodes
${hasPlugs === true ? 'nodes: $plugs' : ''}
notify:
  to: [email: { server: 'smtp://10.0.0.25:25', plaintext: true, from: a@example.org, to: b@example.org }]
defaults:
  interval: 10s
  backup: { storage: nas }
  failover: { auto: true, restoreStorage: pool }
guests:
${entries.join('\n')}
`);
  return new Stage(world, { inventory });
}

/** Starts a run each minute, as cron does, whether or not the last one has ended. */
async function cronUntil(stage: Stage, limitMs: number, isDone = (): boolean => false): Promise<void> {
  const { clock } = stage;
  const end = clock.now() + limitMs;
  while (clock.now() < end && !isDone()) {
    const second = (Math.floor(clock.now() / 1000) + 1) * 1000;
    await clock.advanceTo(second);
    if (second % MINUTE_MS === 0) stage.background(['check-and-failover', '--for', '55s']);
  }
}

function play(row: FaultRow): Promise<Score> {
  const names = Array.from({ length: row.guests ?? 1 }, (_, index) => `app${index + 1}`);
  const stage = stageOf(row, names);
  const { lab, clock, mails } = stage;
  const allServe = (): boolean => {
    const serving = lab
      .running()
      .filter(({ linkDown, services }) => !linkDown && services.every(({ up }) => up));
    return names.every((name) => serving.some(({ hostname }) => hostname === name));
  };
  return playOn(stage, async (step) => {
    for (const text of ['wait 1h', 'cron', ...(row.before ?? []), 'cron']) await step(text);
    // The fault begins between two polls.
    await cronUntil(stage, MINUTE_MS + 5_000);
    let begunAt = clock.now();
    const eventsBefore = lab.events.length;
    for (const text of row.steps)
      for (const each of new Set(names.map((name) => text.replace('EACH', name))))
        await carryOut(stage, each);
    const { troubleAt } = row;
    if (troubleAt !== undefined) {
      await cronUntil(stage, 10 * MINUTE_MS, () => stage.labs.calls.some((call) => troubleAt.test(call)));
      await cronUntil(stage, TROUBLE_MINUTES * MINUTE_MS);
      begunAt = clock.now();
    }
    const advice = (): string | undefined => row.command?.exec(mails.map(({ text }) => text).join('\n'))?.[0];
    const isDone = (): boolean => (row.command === undefined ? allServe() : advice() !== undefined);
    await cronUntil(stage, 2 * row.goalSeconds * 1000, isDone);
    const seconds = isDone() ? Math.round((clock.now() - begunAt) / 1000) : Infinity;
    await cronUntil(stage, AFTERMATH_MS);
    await step('join');
    const own = advice()?.match(/^proxwarden (.*)/)?.[1];
    if (own !== undefined) for (const text of ['answer yes', `run ${own}`]) await step(text);
    const isCured = allServe() || (row.command !== undefined && own === undefined);
    const beyond = (needed: number, event: RegExp): number =>
      Math.max(lab.events.slice(eventsBefore).filter(({ text }) => event.test(text)).length - needed, 0);
    if (SHOW) console.error(stage.finish());
    return {
      seconds: isCured ? seconds : Infinity,
      needless: {
        stops: beyond(row.needs.stops, / (shut down|stopped) by proxwarden/),
        moves: beyond(row.needs.moves, / restored from /),
      },
    };
  });
}

/** `table`: absent unless all rows were played. */
export async function faults({
  quick,
}: BenchOptions): Promise<{ readonly hasPassed: boolean; readonly table?: string }> {
  const rows = FAULT_ROWS.filter(({ what }) => what.includes(ONLY ?? '')).slice(0, quick ? 1 : undefined);
  const lines = ['| fault | seconds (goal) | needless stops/moves |', '| --- | --- | --- |'];
  let hasPassed = rows.length > 0;
  for (const row of rows) {
    const { what, goalSeconds, command, allowance } = row;
    const { seconds, needless } = await play(row);
    const isMet =
      seconds <= goalSeconds * TOLERANCE &&
      needless.stops <= (allowance?.stops ?? 0) &&
      needless.moves <= (allowance?.moves ?? 0);
    const allowed = allowance === undefined ? '' : ` (allowed: ${allowance.stops}/${allowance.moves})`;
    const line = `| ${what}${command === undefined ? '' : ': alert'} | ${seconds} (${goalSeconds}) | ${needless.stops}/${needless.moves}${allowed} |`;
    console.error(`  ${line}${isMet ? '' : '  REGRESSION'}`);
    lines.push(line);
    hasPassed &&= isMet;
  }
  return rows.length === FAULT_ROWS.length ? { hasPassed, table: lines.join('\n') } : { hasPassed };
}
