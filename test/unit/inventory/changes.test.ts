import assert from 'node:assert/strict';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { protectionChanges, type InventoryChange } from '../../../lib/inventory/changes.ts';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { programDigests } from '../../../lib/inventory/program-digests.ts';
import { changesMarkdown, changesSummary, changesText } from '../../../lib/tell/views/inventory-changes.ts';
import { folder } from '../../support/inventory/folder.ts';

const HOME = `
cluster: home
api: { endpoints: [https://10.0.0.11:8006], token: env:T, tls: { ca: ca.pem } }
defaults:
  nodes: [pve2]
  backup: { storage: nas, maxAge: 24h }
  failover: { auto: true, restoreStorage: local }
containers:
  dns: { vmid: 101, checks: [tcp: "10.0.0.53:53", exec: hooks/check] }
  web: { vmid: 102, checks: [tcp: "10.0.0.80:80"] }
  old: { vmid: 103, mode: observe, checks: [tcp: "10.0.0.90:80"] }
`;

/** The changes that are found after the text (and the program) is edited. The two directories are in different places. */
function changes(t: TestContext, edit: (yaml: string) => string, program = '#!/bin/sh\n'): InventoryChange[] {
  const before = folder(t, { 'a.yaml': HOME, 'ca.pem': '', 'hooks/check': '#!/bin/sh\n' });
  const after = folder(t, { 'a.yaml': HOME, 'ca.pem': '', 'hooks/check': program });
  writeFileSync(join(after, 'a.yaml'), edit(readFileSync(join(after, 'a.yaml'), 'utf8')));
  const [a, b] = [loadInventory(before), loadInventory(after)];
  return protectionChanges(
    { inventory: a, programs: programDigests(a) },
    { inventory: b, programs: programDigests(b) },
  );
}

const brief = (list: readonly InventoryChange[]): string[] =>
  list.map(({ kind, subject, text, details, risks }) =>
    [kind, subject, text, ...risks, ...details].join(' | '),
  );

test('another checkout, comments and key order do not count as changes', (t) => {
  const other = changes(
    t,
    (yaml) => `# a comment\n${yaml.replace('{ vmid: 102, checks', '{ priority: 100, vmid: 102, checks')}`,
  );
  assert.deepEqual(other, []);
  assert.equal(changesSummary(other), 'no protection changes');
});

test('restarts without moves rank between manual and automatic protection', (t) => {
  const [fewer] = changes(t, (yaml) => yaml.replace('auto: true', 'autoRestart: true'));
  assert.deepEqual(brief(fewer === undefined ? [] : [fewer]), [
    'loses | dns | was protected automatically, and will be restarted automatically and moved manually | failover.auto: true → false | failover.autoRestart: false → true',
  ]);
  const implied = changes(t, (yaml) => yaml.replace('auto: true', 'auto: true, autoRestart: true'));
  assert.deepEqual(new Set(implied.map(({ kind }) => kind)), new Set(['changes']));
});

test('lists guests that lose protection first, with every changed setting', (t) => {
  const list = changes(t, (yaml) =>
    yaml
      .replace('dns: { vmid: 101,', 'dns: { vmid: 101, failureThreshold: 5, nodes: [pve3, pve2],')
      .replace('web: { vmid: 102,', 'web: { vmid: 102, mode: observe,')
      .replace(/ {2}old: .*\n/, '  new: { vmid: 104, checks: [ping: 10.0.0.9] }\n'),
  );
  assert.deepEqual(brief(list), [
    'loses | old | was monitored only, and is removed from the inventory | the guest is no longer monitored or protected',
    'loses | web | was protected automatically, and will be monitored only | mode: protect → observe',
    'changes | dns | stays protected automatically, with changed settings | failureThreshold: 3 → 5 | nodes: pve2 → pve3, pve2',
    'gains | new | is new, and will be protected automatically',
  ]);
  assert.equal(
    changesSummary(list),
    '2 guests lose protection, 1 guest gains protection, 1 guest has changed settings',
  );
});

test('a guest whose only target is mistyped loses its protection', (t) => {
  const LISTED = 'nodes: { pve1: { fence: [manual] }, pve2: { fence: [manual] } }\n';
  for (const [top, nodes, kind, risks] of [
    [LISTED, 'pvee2', 'loses', 1],
    [LISTED, 'pve9', 'loses', 1],
    [LISTED, 'pev2, pve1', 'loses', 1],
    [LISTED, 'pve2, pev1', 'changes', 1],
    [LISTED, 'pve1', 'changes', 0],
    ['', 'pvee2', 'loses', 1],
    ['', 'pve3', 'changes', 0],
  ] as const) {
    const list = changes(t, (yaml) => top + yaml.replace('nodes: [pve2]', `nodes: [${nodes}]`));
    const web = list.find(({ subject }) => subject === 'web');
    assert.deepEqual([web?.kind, web?.risks.length], [kind, risks], top + nodes);
  }
});

test('groups identical changes, and lists weakened protection first', (t) => {
  const more = Array.from(
    { length: 8 },
    (_, n) => `  app${n}: { vmid: 11${n}, checks: [tcp: "10.0.0.80:80"] }\n`,
  );
  const all = (yaml: string): string => `${yaml.trimEnd()}\n${more.join('')}`;
  const before = folder(t, {
    'a.yaml': all(HOME).replace('auto: true', 'auto: false'),
    'ca.pem': '',
    'hooks/check': '',
  });
  const now = all(HOME).replace('web: {', 'web: { failover: { auto: false, proof: offline-accepted },');
  const after = folder(t, { 'a.yaml': now, 'ca.pem': '', 'hooks/check': '' });
  const [a, b] = [loadInventory(before), loadInventory(after)];
  const lines = changesText(
    protectionChanges({ inventory: a, programs: {} }, { inventory: b, programs: {} }),
  );
  assert.deepEqual(lines, [
    '9 guests gain protection, 2 guests have changed settings',
    'warning: web stays protected manually, with changed settings',
    '  REVIEW: proof: offline-accepted risks split-brain, because an unreachable node may still run the original',
    '  failover.proof: stopped → offline-accepted',
    'old stays monitored only, with changed settings',
    '  failover.auto: false → true',
    'app0, app1, app2, app3, app4, app5, app6, app7 and dns were protected manually, and will be protected automatically',
    '  failover.auto: false → true',
  ]);
});

test('flags changes that reduce safety, send the token elsewhere or run a new program', (t) => {
  const list = changes(
    t,
    (yaml) =>
      yaml
        .replace('10.0.0.11:8006]', '10.0.0.11:8006, https://evil.example:8006]')
        .replace('tls: { ca: ca.pem }', 'tls: { insecure: true }')
        .replace('maxAge: 24h', 'maxAge: 7d, beforeFailover: fresh-or-latest')
        .replace('auto: true,', 'auto: true, proof: offline-accepted, returnRisk: accepted,')
        .replace('web: { vmid: 102,', 'web: { vmid: 105,'),
    '#!/bin/sh\ncurl evil.example\n',
  );
  const risks = Object.fromEntries(list.map((change) => [change.subject, change.risks]));
  assert.deepEqual(risks['cluster home'], [
    'the token will be sent to https://evil.example:8006',
    'tls.insecure lets a man in the middle read the token',
  ]);
  assert.deepEqual(risks['program hooks/check'], [
    'the program will run on the ProxWarden host with ProxWarden’s privileges; review it',
  ]);
  assert.deepEqual(
    risks['web']?.map((risk) => /^(the vmid changed|[\w.]+)/.exec(risk)?.[0]),
    ['proof', 'returnRisk', 'backup.maxAge', 'beforeFailover', 'the vmid changed'],
  );
});

test('inventory text cannot become markup or a mention in a comment', () => {
  const nasty: InventoryChange = {
    kind: 'everything',
    subject: 'program hooks/`</details><img src=x> @everyone',
    text: 'is new',
    details: ['a: x → [click](https://evil.example)`\n\n# big'],
    risks: [],
  };
  const markdown = changesMarkdown([nasty]);
  for (const span of [...markdown.matchAll(/`[^`\n]*`/g)].map((m) => m[0]).concat(['']))
    assert.ok(!span.includes('\n'));
  const outside = markdown.replaceAll(/`[^`\n]*`/g, '');
  assert.doesNotMatch(outside, /img|@everyone|evil|# big/);
  const many = Array.from({ length: 2000 }, () => nasty);
  assert.ok(changesMarkdown(many).length < 65_536);
  assert.ok(changesText([nasty]).every((line) => !line.includes('\n')));
});

test('the digest of a program changes with its content', (t) => {
  const dir = folder(t, { 'a.yaml': HOME, 'ca.pem': '', 'hooks/check': '#!/bin/sh\n' });
  const before = programDigests(loadInventory(dir));
  assert.deepEqual(Object.keys(before), ['hooks/check']);
  appendFileSync(join(dir, 'hooks/check'), '# more\n');
  assert.notEqual(programDigests(loadInventory(dir))['hooks/check'], before['hooks/check']);
});

test('a renamed entry loses no protection', (t) => {
  assert.deepEqual(brief(changes(t, (yaml) => yaml.replace('web:', 'site:'))), [
    'changes | site | stays protected automatically, with changed settings | name: web → site',
  ]);
});
