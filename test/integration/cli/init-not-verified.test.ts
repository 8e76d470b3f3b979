/** `init` does not call a guest ready if its prediction relies on something that was not verified. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inProcess } from '../../support/e2e/in-process.ts';
import { told } from '../../support/e2e/stage.ts';
import { rootStage } from './init-stage-root.ts';

test('the summary counts a guest with a hookscript as not verified', async (t) => {
  const hooked = { hookscript: 'local:snippets/up.sh' };
  const { initContext, passwordFile, tokenFile, root, folder } = await rootStage(t, (world) => ({
    ...world,
    containers: world.containers
      .filter(({ hostname }) => hostname === 'db' || hostname === 'mqtt')
      .map((guest) => (guest.hostname === 'db' ? { ...guest, config: hooked } : guest)),
  }));
  const { dir, stateDir, flags } = initContext('new', {});
  const login = ['--endpoint', root.endpoints[0] ?? '', '--fingerprint', flags.fingerprint ?? ''];
  const files = [
    '--password-file',
    passwordFile,
    '--token-file',
    tokenFile,
    '--inventory',
    dir,
    '--state',
    stateDir,
  ];
  const ran = await inProcess(['init', '--yes', ...login, ...files], { cwd: folder });
  assert.equal(ran.code, 0, told(ran));
  assert.match(
    told(ran),
    /1 of 2 guests is ready\..*\n1 of 2 guests .*could not be verified:\n +db: hookscript /,
  );
});
