/** The setup for `init` with the root password, in a cluster that has no token yet. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type { Prompter } from '../../../lib/cli/terminal/prompt.ts';
import type { InitFlags } from '../../../lib/features/setup/cli/init/types.ts';
import type { WorldSpec } from '../../../lib/lab/spec.ts';
import { createPveClient } from '../../../lib/pve/client.ts';
import { tempFolder } from '../../support/observe/probe-helpers.ts';
import { cluster, ROOT } from './init-cluster.ts';
import { setting, type Setting } from './init-person.ts';

const NEWCOMER = { token: undefined };

export async function rootStage(t: TestContext, change?: (world: WorldSpec) => WorldSpec) {
  const { endpoint, pins } = await cluster(t, (world) => {
    const fresh = { ...world, tokens: [] };
    return change?.(fresh) ?? fresh;
  });
  const folder = tempFolder(t);
  const tokenFile = join(folder, 'home.token');
  const passwordFile = join(folder, 'root.password');
  writeFileSync(passwordFile, `${ROOT}\n`, { mode: 0o600 });
  const at = { endpoint: [endpoint('pve1')], fingerprint: pins['pve1'] };
  const root = createPveClient({
    cluster: 'home',
    endpoints: at.endpoint,
    credentials: { kind: 'password', user: 'root@pam', password: ROOT },
    tls: { kind: 'fingerprint', sha256: Object.values(pins) },
    timeoutMs: 5_000,
    runtime: setting(folder, {}).invocation.runtime,
  });
  t.after(() => root.close());
  const inventory = (name: string): string => join(folder, name, 'inventory');
  const initContext = (name: string, flags: Partial<InitFlags>, asker: Prompter | null = null): Setting => {
    mkdirSync(join(folder, name), { recursive: true });
    return setting(inventory(name), { ...at, ...NEWCOMER, tokenFile, ...flags }, asker, { env: {} });
  };
  return { folder, tokenFile, passwordFile, root, initContext };
}
