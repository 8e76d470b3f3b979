/** Tells the inventory of a lab: it has a folder `.lab`, which keeps its state and tokens apart from those of a real cluster. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';

/** `dir`: the inventory folder. Returns null if that isn't a lab's. */
export function findLabDir(dir: string): string | null {
  const lab = join(dir, '.lab');
  return existsSync(lab) ? lab : null;
}
