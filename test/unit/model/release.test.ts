import assert from 'node:assert/strict';
import { test } from 'node:test';
import { releaseOn } from '../../../lib/state/installed-nodes.ts';

const release = { polledAt: 100, version: '0.2.0', format: 2 };

for (const [name, runners, expected] of [
  ['known from its last poll', { 'pve1.lan': 100 }, release],
  ['unknown after a poll that has not recorded it', { pve1: 160 }, undefined],
  ['unknown after it is uninstalled', {}, undefined],
] as const)
  test(`a node's release is ${name}`, () =>
    assert.equal(releaseOn({ runners, releases: { pve1: release } }, 'pve1'), expected));
