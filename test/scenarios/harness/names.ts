/** The names of the scenarios. */

import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = join('test', 'scenarios');

export function allScenarios(): string[] {
  return readdirSync(ROOT)
    .filter((name) => existsSync(join(ROOT, name, 'steps.yaml')))
    .toSorted();
}

/** Those that this run plays, as scripts/dev/select-tests.ts has selected them. */
export function selectedScenarios(): string[] {
  return process.env['PROXWARDEN_SCENARIOS']?.split(',') ?? allScenarios();
}
