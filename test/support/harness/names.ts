/** The names and paths of the scenarios. */

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';

export const SCENARIOS = join('test', 'scenarios');

const indexes = new Map<string, Map<string, string>>();

function indexOf(root: string): Map<string, string> {
  const index = indexes.get(root) ?? new Map<string, string>();
  if (!indexes.has(root))
    for (const path of readdirSync(root, { recursive: true, encoding: 'utf8' })) {
      if (!path.endsWith('.txtar')) continue;
      const name = basename(path, '.txtar');
      assert.ok(!index.has(name), `two topics have a scenario ${name}`);
      index.set(name, join(root, path));
    }
  assert.ok(index.size > 0, `${root} has no scenarios`);
  indexes.set(root, index);
  return index;
}

export function allScenarios(root = SCENARIOS): string[] {
  return [...indexOf(root).keys()].toSorted();
}

export function scenarioPath(name: string, root = SCENARIOS): string {
  return indexOf(root).get(name) ?? assert.fail(`there is no scenario ${name}`);
}

export function logPath(name: string, root = SCENARIOS): string {
  return scenarioPath(name, root).replace(/txtar$/, 'log');
}

/** Those that this run plays, as scripts/dev/select-tests.ts has selected them. */
export function selectedScenarios(): string[] {
  return process.env['PROXWARDEN_SCENARIOS']?.split(',') ?? allScenarios();
}
