/** The lab of a new user, who has the root password but no API token. */

import type { TestContext } from 'node:test';
import type { WorldSpec } from '../../lib/lab/spec.ts';
import { password } from '../secrets.ts';
import { keepSecret, openStage, type Stage } from '../support/e2e/stage.ts';

/** `more`: further differences from the example. */
export async function openNewcomer(
  t: TestContext,
  more: (example: WorldSpec) => Partial<WorldSpec> = () => ({}),
): Promise<{ readonly root: string; readonly stage: Stage }> {
  const root = password('root');
  keepSecret(root);
  const stage = await openStage(t, {
    speed: 20,
    world: (example) => ({
      ...example,
      tokens: [],
      pools: [],
      users: [{ id: 'root@pam', password: root, privileges: { '/': ['*'] } }],
      ...more(example),
    }),
  });
  return { root, stage };
}
