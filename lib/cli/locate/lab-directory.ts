/** Recognizes a lab inventory by its `.lab` directory, which keeps its state and tokens apart from a real cluster's. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';

/** `dir`: the inventory directory. Returns null if it does not belong to a lab. */
export function findLabDir(dir: string): string | null {
  const lab = join(dir, '.lab');
  return existsSync(lab) ? lab : null;
}
