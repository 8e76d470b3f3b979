/** Plays steps in the world of a scenario, and checks the invariants after each. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { readInventory } from '../../scenarios/harness/inventory.ts';
import { Stage } from '../../scenarios/harness/stage.ts';
import { carryOut } from '../../scenarios/harness/steps.ts';
import { WorldFile } from '../../scenarios/harness/world.ts';

/** A sentence of test/scenarios/README.md, or a function. */
export type Step = string | ((stage: Stage) => void | Promise<void>);

export function scenarioFile(scenario: string, name: string): unknown {
  return parse(readFileSync(join('test', 'scenarios', scenario, name), 'utf8'));
}

export function stageOf(scenario: string): Stage {
  const folder = join('test', 'scenarios', scenario);
  const world = WorldFile.parse(scenarioFile(scenario, 'world.yaml') ?? {});
  return new Stage(world, { inventory: readInventory(folder), scenario: folder });
}

export async function playStep(stage: Stage, step: Step): Promise<void> {
  await (typeof step === 'string' ? carryOut(stage, step) : step(stage));
  await stage.run(stage.settled());
  stage.check();
}

/** Throws with the end of the log if a step fails. */
export async function play(scenario: string, steps: readonly Step[]): Promise<void> {
  const stage = stageOf(scenario);
  let current: Step = '';
  try {
    for (current of steps) await playStep(stage, current);
  } catch (error) {
    const log = stage.finish().split('\n').slice(-40).join('\n');
    throw new Error(`at "${String(current)}": ${String(error)}\n${log}`, { cause: error });
  } finally {
    stage.close();
  }
}
