/** Tests tags that only administrators may set, by the datacenter's options: recording 25 of 9.1. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Caller } from '../../../lib/lab/api/access/auth.ts';
import { demandTags } from '../../../lib/lab/guests/tags.ts';
import type { WorldSpec } from '../../../lib/lab/spec.ts';

const person = new Caller({ id: 'pw@pve!x', privileges: { '/vms': ['VM.Config.Options'] } });
const admin = new Caller({ id: 'admin@pve!x', privileges: { '/': ['*'] } });

/** The error when the tags change from `before` to `after`, or null if the change succeeds. */
function refusal(
  tagAccess: WorldSpec['tagAccess'],
  before: string,
  after: string,
  caller = person,
): string | null {
  const spec = tagAccess === undefined ? {} : { tagAccess };
  const others = { all: () => [{ node: 'pve1', vmid: 102 }], read: () => 'tags: blue\n' };
  try {
    demandTags({ spec, cfs: others }, caller, before, after);
    return null;
  } catch (error) {
    assert(error instanceof Error);
    return error.message;
  }
}

const said = (tag: string): string => `Permission check failed (/, Sys.Modify for modifying tag '${tag}')`;

test('refuses registered tags, and tags that users may not set', () => {
  const list = { registered: ['prod', 'pw-drill'], allow: 'list', list: ['blue'] } as const;
  assert.equal(refusal(list, '', 'pw-drill'), said('pw-drill'));
  assert.equal(refusal(list, '', 'pw-other'), said('pw-other'));
  assert.equal(refusal(list, '', 'blue'), null);
  assert.equal(refusal({ allow: 'none' }, 'blue', 'pw-othernone'), said('blue'));
  assert.equal(refusal({ allow: 'existing' }, 'blue', 'blue;pw-otherexisting'), said('pw-otherexisting'));
  assert.equal(refusal({ allow: 'existing' }, '', 'blue'), null);
  assert.equal(refusal({ allow: 'existing', list: ['green'] }, '', 'green'), null);
  assert.equal(refusal({ allow: 'none', list: ['green'] }, '', 'green'), said('green'));
  assert.equal(refusal({ allow: 'free' }, 'blue', 'pw-otherfree'), null);
  assert.equal(refusal(undefined, '', 'any'), null);
});

test('unchanged tags are not checked, and an administrator may set any tag', () => {
  assert.equal(refusal({ registered: ['prod'] }, 'prod', 'prod;x'), null);
  assert.equal(refusal({ registered: ['prod'], allow: 'none' }, '', 'prod;x', admin), null);
});
