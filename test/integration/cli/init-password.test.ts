/** The root password is never printed, wherever it is entered by mistake. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { obtainLogin } from '../../../lib/features/setup/cli/init/connect/login.ts';
import { init } from '../../../lib/features/setup/cli/init/init.ts';
import { InputError } from '../../../lib/util/errors.ts';
import { inProcess } from '../../support/e2e/in-process.ts';
import { tempFolder } from '../../support/observe/probe-helpers.ts';
import { ROOT } from './init-cluster.ts';
import { person, setting } from './init-person.ts';
import { rootStage } from './init-stage-root.ts';

for (const line of [
  'init hunter2',
  'init -phunter2',
  'init --no-such-flag=1 hunter2',
  'init --password-file - hunter2',
  'hunter2 init',
  'uninstall --cluster home hunter2',
  'init --endpoint https://127.0.0.1:1 hunter2!',
  'init --endpoint https://root:hunter2@127.0.0.1:1',
  'init --endpoint root@pam:hunter2@127.0.0.1:1',
  'init --endpoint https://hunter2:1/x@127.0.0.1:1',
])
  test(`proxwarden ${line} is refused without the password`, async (t) => {
    const { code, stdout, stderr } = await inProcess(line.split(' '), { cwd: tempFolder(t) });
    assert.equal(code, 2);
    assert.match(stderr, /password/);
    assert.doesNotMatch(stdout + stderr, /hunter|h, u, n/);
  });

test('a mistyped flag of init is still named', async () => {
  const { stderr } = await inProcess(['init', '--pasword-file', 'hunter2']);
  assert.match(stderr, /--pasword-file/);
  assert.doesNotMatch(stderr, /hunter/);
});

test('a password after --endpoint is not used as a host name', async (t) => {
  const { initContext, passwordFile } = await rootStage(t);
  const context = initContext('first', { passwordFile });
  const flags = { ...context.flags, endpoint: [...context.flags.endpoint, ROOT] };
  await assert.rejects(obtainLogin({ ...context, flags }), InputError);
  await assert.rejects(init({ ...context, flags }), (error: Error) => !error.message.includes(ROOT));
});

for (const password of ['env:hunter2', 'file:hunter2', 'env:hunter 2'])
  test(`the password "${password}" is accepted at the prompt, and not repeated`, async (t) => {
    const asker = person(password, 'no', password, 'yes');
    const context = setting(tempFolder(t), { token: undefined }, asker);
    const { credentials } = await obtainLogin(context);
    assert.deepEqual(credentials, { kind: 'password', user: 'root@pam', password });
    assert.doesNotMatch(context.told + asker.questions.join(), /hunter/);
  });
