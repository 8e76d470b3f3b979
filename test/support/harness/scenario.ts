/** Reads a scenario's txtar file: a description, and then files that each begin with a line `-- NAME --`. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import * as z from 'zod';
import { withBlocks } from './inventory.ts';
import { scenarioPath } from './names.ts';
import { WorldFile } from './world.ts';

export interface Scenario {
  readonly name: string;
  readonly description: string;
  readonly files: ReadonlyMap<string, string>;
  readonly file: (name: string) => string;
  readonly world: WorldFile;
  readonly inventory: string;
  readonly steps: string[];
}

/** Each part is parsed when it is used, since some tests read one part of every scenario. */
export function loadScenario(name: string, root?: string): Scenario {
  const [description = '', ...parts] = readFileSync(scenarioPath(name, root), 'utf8').split(
    /^-- (\S+) --\n/m,
  );
  const files = new Map(parts.flatMap((part, at) => (at % 2 === 0 ? [[part, parts[at + 1] ?? '']] : [])));
  const file = (path: string): string => files.get(path) ?? assert.fail(`scenario ${name} has no ${path}`);
  return {
    name,
    description,
    files,
    file,
    get world() {
      return WorldFile.parse(parse(file('world.yaml')) ?? {});
    },
    get inventory() {
      return withBlocks(file('inventory.yaml'));
    },
    get steps() {
      return z.array(z.string()).parse(parse(file('steps.yaml')));
    },
  };
}
