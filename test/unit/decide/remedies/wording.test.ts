/** Dangerous advice is worded only in lib/decide/remedies/, where it has a precondition (invariant 18). */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';

const IMPERATIVE = String.raw`(?:['\x60]|[,;.→] |\b(?:then|or|so|and) )`;
const DANGEROUS = new RegExp(
  [
    'proxwarden (?:fence (?:confirm|off|disarm)|failover --node)',
    String.raw`proxwarden\('(?:fence (?:confirm|off|disarm)'|failover', \[\], \{ node)`,
    String.raw`\$\{(?:failoverNode|fenceOff)Step\(`,
    String.raw`run \$\{.*LOWER_VOTES`,
    "(?:run ..?|')pvecm expected 1",
    String.raw`${IMPERATIVE}(?:unplug (?!its network|\})|pull .*(?:cord|plug)|power (?:off |\S+ off)|cut (?:its|the) power )`,
    String.raw`(?:make sure|verify) that .{1,30} (?:is|are) (?:powered )?off`,
    'set .{0,50}(?:Risk: accepted|offline-accepted)',
    'ha-manager remove',
  ].join('|'),
  'i',
);

/** One line in each of these files has such words for another purpose. */
const OTHER_USES: Readonly<Record<string, readonly string[]>> = {
  'names a step or a button': [
    'model/step-names.ts',
    'observe/nodes/booted-alone.ts',
    'features/rehearsal/tell/rehearsal.ts',
    'features/phone/tell/messages.ts',
    'features/phone/tell/messages.ts',
  ],
  'explains what to do in a future event': [
    'model/cluster/sentinel.ts',
    'inventory/schema/fence.ts',
    'inventory/schema/file.ts',
    'features/setup/inventory/draft/text.ts',
    'features/doctor/decide/cluster/cluster.ts',
    'features/doctor/tell/consequences.ts',
  ],
  "removes the owner's HA entry for a protected guest, in a layer that cannot import the remedies": [
    'decide/copies/ha-guard.ts',
    'decide/copies/same-vmid.ts',
  ],
};

test('no other file words dangerous advice', () => {
  const found = readdirSync('lib', { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts') && !/^(?:lab|decide\/remedies)\//.test(path))
    .flatMap((path) =>
      readFileSync(`lib/${path}`, 'utf8')
        .split('\n')
        .flatMap((line) => (!/^\s*(?:\/\/|\/?\*)/.test(line) && DANGEROUS.test(line) ? [path] : [])),
    );
  assert.deepEqual(found.toSorted(), Object.values(OTHER_USES).flat().toSorted());
});

test('a step against a node is created only where the last running node is spared, or where that is the purpose', () => {
  const dir = 'lib/decide/remedies';
  const creators = readdirSync(dir).filter((name) =>
    /subject: nodeKey/.test(readFileSync(`${dir}/${name}`, 'utf8')),
  );
  assert.deepEqual(creators, ['last-node.ts', 'running-node.ts']);
});

test('the search finds each kind of advice', () => {
  for (const text of [
    'unplug pve2',
    'wait, or power off pve2',
    'If it hangs, power it off',
    'pull the power cord',
    'make sure that pve2 is off',
    'run `pvecm expected 1` on pve2',
    'run `proxwarden fence disarm`',
    'set failover.returnRisk: accepted',
    "run ${proxwarden('fence confirm', place)}",
  ])
    assert.match(`next: '${text}',`, DANGEROUS);
});
