/** A guest that `init` adds to a known cluster gets its first backup and a test restore. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { parseDocument } from 'yaml';
import { init } from '../../../lib/features/setup/cli/init/init.ts';
import { openOperations } from '../../../lib/state/operations.ts';
import { systemClock } from '../../../lib/util/clock.ts';
import { inProcess } from '../../support/e2e/in-process.ts';
import { told } from '../../support/e2e/stage.ts';
import { rootStage } from './init-stage-root.ts';

test('init --yes backs up and tests the added guest, and no other', async (t) => {
  const { initContext, passwordFile, root, folder } = await rootStage(t);
  const context = initContext('new', { passwordFile, skipPorts: false });
  const { file, draft } = await init(context);
  const web = draft.containers.find(({ name }) => name === 'web');
  const document = parseDocument(readFileSync(file, 'utf8'));
  assert.ok(web !== undefined && document.deleteIn(['guests', 'web']));
  writeFileSync(file, document.toString());

  const places = ['--inventory', context.dir, '--state', context.stateDir];
  const ran = await inProcess(['init', '--endpoint', root.endpoints[0] ?? '', '--yes', ...places], {
    cwd: folder,
  });
  assert.equal(ran.code, 0, told(ran));
  const backedUp = (await root.accounts.tasks()).filter(({ type }) => type === 'vzdump');
  assert.deepEqual(
    backedUp.map(({ id }) => id),
    [String(web.vmid)],
    told(ran),
  );
  const { operations } = openOperations(context.stateDir, { clock: systemClock, folder: 'drills' }).list();
  assert.deepEqual(
    operations.map(({ container, status }) => [container, status]),
    [['web', 'done']],
    told(ran),
  );
});
