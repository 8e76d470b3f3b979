import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gitEnvironment } from '../../../lib/system/git-environment.ts';

test('git gets its settings, certificates and proxy, and no other variable', () => {
  const needed = [
    'PATH',
    'HOME',
    'https_proxy',
    'NO_PROXY',
    'SSL_CERT_FILE',
    'GIT_SSL_CAINFO',
    'GIT_SSH_COMMAND',
  ];
  const others = ['PROXWARDEN_HOME_TOKEN', 'HOME_TOKEN', 'GITHUB_TOKEN', 'GIT_TOKEN', 'GIT_DIR'];
  const env = Object.fromEntries([...needed, ...others].map((name) => [name, 'value']));
  assert.deepEqual(Object.keys(gitEnvironment({ ...env, TMPDIR: undefined })), needed);
});
