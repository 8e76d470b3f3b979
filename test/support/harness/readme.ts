/** The setup of the README's first example, read from that page. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

export interface ReadmeSetup {
  readonly inventory: string;
  /** The inventory's block of that name. */
  readonly defaults: string;
  /** The arguments of the crontab's command, which runs each minute. */
  readonly argv: readonly string[];
}

export function readmeSetup(): ReadmeSetup {
  const readme = readFileSync('README.md', 'utf8');
  const inventory = /^```yaml\n([^]*?)^```/m.exec(readme)?.[1];
  const command = /^\* \* \* \* \* .*proxwarden (check-and-failover.*)$/m.exec(readme)?.[1];
  const defaults = /^defaults:(?:\n .*)+/m.exec(inventory ?? '')?.[0];
  assert.ok(
    inventory !== undefined && defaults !== undefined && command !== undefined,
    'the README has no inventory or no crontab',
  );
  return { inventory, defaults, argv: command.split(' ') };
}
