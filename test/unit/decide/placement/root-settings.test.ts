/** Each kind of root-only setting in a backup, with each reason to trust it. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  approvalCode,
  rootDigests,
  rootSettingIssues,
  savedRootSettings,
  type Trust,
} from '../../../../lib/decide/placement/root-settings.ts';
import { configOf, containerOf } from '../../../support/decide/parts.ts';

const guest = containerOf({ failover: { restoreVia: 'shell' } });
const bind = (source: string) =>
  configOf({
    mounts: [{ key: 'mp0', kind: 'bind', source, path: '/data', bytes: null, backup: false, options: {} }],
  });

for (const [name, config] of Object.entries({
  privileges: configOf({ privileged: true }),
  'a feature': configOf({ written: { features: 'nesting=1,mknod=1' } }),
  'a bind mount': bind('/'),
  'a device': configOf({ devices: [{ key: 'dev0', path: '/dev/sda' }] }),
  'a hookscript': configOf({ hookscript: 'nas:snippets/hook' }),
  'a raw line': configOf({ raw: [{ key: 'lxc.hook.pre-start', value: '/bin/true' }] }),
}))
  test(`a backup with ${name} is restored only if the guest had that, or an operator approves`, () => {
    const digests = rootDigests(config);
    const rows: [Trust, isBlocked: boolean][] = [
      [{ rootSettings: digests }, false],
      [{ rootSettings: [] }, true],
      [{ rootSettings: rootDigests(bind('/srv')) }, true],
      [{ rootSettings: [], accepted: digests }, false],
      [{ rootSettings: [], approval: approvalCode(digests) }, true],
      [{}, true],
      [{ approval: approvalCode(digests) }, false],
      [{ approval: approvalCode([]) }, true],
    ];
    assert.deepEqual(
      rows.map(([trust]) => [trust, rootSettingIssues(guest, config, trust).length > 0]),
      rows,
    );
  });

test('for a token, only settings count that its restore keeps and that lead to the node', () => {
  const byToken = containerOf({ failover: { restoreVia: 'api' } });
  for (const [config, isBlocked] of [
    [configOf({ privileged: true }), true],
    [configOf({ hookscript: 'nas:snippets/hook' }), true],
    [configOf({ devices: [{ key: 'dev0', path: '/dev/sda' }] }), true],
    [configOf({ written: { features: 'mknod=1' } }), true],
    [configOf({ written: { features: 'fuse=1,keyctl=1' } }), false],
    [configOf({ devices: [{ key: 'dev0', path: '/dev/net/tun' }] }), false],
    [configOf({ raw: [{ key: 'lxc.hook.pre-start', value: '/bin/true' }] }), false],
    [bind('/'), false],
  ] as const) {
    const trusts: Trust[] = [{ rootSettings: [] }, { rootSettings: rootDigests(config) }, {}];
    assert.deepEqual(
      trusts.map((trust) => rootSettingIssues(byToken, config, trust).length > 0),
      [isBlocked, false, false],
      JSON.stringify(config),
    );
  }
});

test('nesting in an unprivileged container needs no root', () => {
  assert.deepEqual(rootDigests(configOf({ written: { features: 'nesting=1' } })), []);
});

test('a refusal shows no value of an environment variable', () => {
  const config = configOf({ raw: [{ key: 'lxc.environment', value: 'KEY=value' }] });
  assert.match(rootSettingIssues(guest, config, {})[0]?.what ?? '', /KEY=…"/);
});

test('former settings stay trusted, and an unread config saves none', () => {
  const [former, live] = [rootDigests(bind('/old')), bind('/new')];
  assert.deepEqual(savedRootSettings({ rootSettings: former }, live), {
    rootSettings: [...rootDigests(live), ...former],
  });
  assert.deepEqual(savedRootSettings(undefined, undefined), {});
  assert.deepEqual(savedRootSettings(undefined, configOf()), { rootSettings: [] });
});
