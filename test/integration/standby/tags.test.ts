/** Tests the responses of `/cluster/options` in recording 25 of 9.1, and whether a standby could take over with each. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { tagObstacle } from '../../../lib/features/standby/decide/tags.ts';
import { readTagAccess } from '../../../lib/pve/resources/tags.ts';

const TAGS = 'proxwarden;proxwarden-standby';

async function commands(options: object, privileges: object = {}): Promise<readonly string[] | null> {
  const access = await readTagAccess({
    read: ({ path }, schema) =>
      Promise.resolve(schema.parse(path.endsWith('/options') ? options : { '/': privileges })),
  });
  return tagObstacle(access)?.commands ?? null;
}
const allow = (how: string, list?: string[]): object => ({
  'user-tag-access': { 'user-allow': how, ...(list === undefined ? {} : { 'user-allow-list': list }) },
});

test('a standby can take over if its tags may be set, or else a command allows just those tags', async () => {
  assert.equal(await commands({ 'allowed-tags': [], mac_prefix: 'BC:24:11' }), null);
  assert.equal(await commands({ 'allowed-tags': ['a'], ...allow('free') }), null);
  assert.deepEqual(await commands({ 'allowed-tags': [], ...allow('none') }), [
    `pvesh set /cluster/options --user-tag-access 'user-allow=list,user-allow-list=${TAGS}'`,
  ]);
  assert.deepEqual(
    await commands({
      'allowed-tags': ['blue'],
      'registered-tags': ['prod', 'proxwarden'],
      ...allow('list', ['blue']),
    }),
    [
      'pvesh set /cluster/options --registered-tags prod',
      `pvesh set /cluster/options --user-tag-access 'user-allow=list,user-allow-list=blue;${TAGS}'`,
    ],
  );
  assert.equal(await commands({ 'allowed-tags': TAGS.split(';'), ...allow('existing') }), null);
  assert.equal(await commands({ 'allowed-tags': [], ...allow('none') }, { 'Sys.Modify': 1 }), null);
});
