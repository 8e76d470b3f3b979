/** Plays steps in the world of a scenario, and checks the invariants after each. */

import { loadScenario } from '../harness/scenario.ts';
import { Stage } from '../harness/stage.ts';
import { perform, type Step } from '../harness/steps.ts';

export function stageOf(scenario: string): Stage {
  const loaded = loadScenario(scenario);
  const world = loaded.world;
  return new Stage(world, { inventory: loaded.inventory, scenario: loaded });
}

/** Throws with the end of the log if a step fails. */
export async function play(scenario: string, steps: readonly Step[]): Promise<void> {
  const stage = stageOf(scenario);
  let current: Step = '';
  try {
    for (current of steps) await perform(stage, current);
  } catch (error) {
    const log = stage.finish().split('\n').slice(-40).join('\n');
    throw new Error(`at "${String(current)}": ${String(error)}\n${log}`, { cause: error });
  } finally {
    stage.close();
  }
}
