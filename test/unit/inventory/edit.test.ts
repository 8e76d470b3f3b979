import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Document, parse, stringify } from 'yaml';
import {
  backupStorageEdits,
  localShellEdits,
  OWN_AUTOSTART,
  remoteStorageEdits,
  targetNodeEdits,
} from '../../../lib/features/setup/inventory/edits.ts';
import { replacements, withEdits, type Edit } from '../../../lib/inventory/edit.ts';
import { InventoryFile } from '../../../lib/inventory/schema/file.ts';

const PLUG = { shelly: { host: '10.0.0.71', gen: 2 } };
/** `stringify` writes an anchor for each object that occurs twice. */
const [fence, nodes, failover] = [['ha-watchdog', 'manual'], ['pve2'], { maxAttempts: 2 }];
const SHARED = {
  cluster: 'home',
  api: { endpoints: ['https://pve1:8006'], token: 'env:TOKEN' },
  shell: { ssh: {} },
  nodes: { pve1: { fence }, pve2: { fence } },
  defaults: { backup: { storage: 'pbs' }, failover: { auto: false, restoreStorage: 'local' } },
  guests: {
    web: { vmid: 101, nodes, failover },
    db: { vmid: 102, nodes, failover },
    dns: { mode: 'observe', vmid: 103 },
  },
};
const PLAIN = { aliasDuplicateObjects: false };
const BLOCK = stringify(SHARED, PLAIN);
const STYLES = {
  block: BLOCK,
  flow: stringify(SHARED, { ...PLAIN, collectionStyle: 'flow' }),
  JSON: JSON.stringify(SHARED),
  'lists without indentation': stringify(SHARED, { ...PLAIN, indentSeq: false }),
  comments: BLOCK.replaceAll('\n', ' # why\n'),
  CRLF: BLOCK.replaceAll('\n', '\r\n'),
  containers: BLOCK.replace('guests:', 'containers:'),
  anchors: stringify(SHARED),
};

/** The edits, and the values that they change. */
type Row = readonly [(text: string) => Edit[], Readonly<Record<string, unknown>>];
const setting = (path: string, set: unknown): Row => [
  () => [{ path: path.split('.'), set, comment: 'new' }],
  { [path]: set },
];
const FENCES = ['nodes', 'pve1', 'fence'];
const ROWS: readonly Row[] = [
  setting('guests.web.failover.auto', true),
  setting('guests.db.failover.proof', 'offline-accepted'),
  setting('guests.dns.failover.returnRisk', 'accepted'),
  setting('guests.web.home', 'pve2'),
  setting('guests.db.backup.storage', ['pbs', 'pbs-frequent']),
  setting('defaults.failover.auto', true),
  setting('nodes.pve3', { fence: ['manual'] }),
  setting('pair', { nodes: ['home', 'other'], mutual: true }),
  [() => [OWN_AUTOSTART], { 'defaults.failover.autostart': 'proxwarden' }],
  [() => [{ path: ['guests', 'db', 'nodes'], append: 'pve3' }], { 'guests.db.nodes': ['pve2', 'pve3'] }],
  [
    () => [{ path: ['api', 'endpoints'], append: 'https://[fd00::2]:8006' }],
    { 'api.endpoints': ['https://pve1:8006', 'https://[fd00::2]:8006'] },
  ],
  [
    () => [{ path: ['notify', 'to'], append: { ntfy: { url: 'env:URL' } } }],
    { 'notify.to': [{ ntfy: { url: 'env:URL' } }] },
  ],
  [() => [{ path: FENCES, prepend: PLUG }], { 'nodes.pve1.fence': [PLUG, ...fence] }],
  [() => [{ path: FENCES, remove: 'ha-watchdog' }], { 'nodes.pve1.fence': ['manual'] }],
  [() => [{ path: FENCES, remove: 'manual' }], { 'nodes.pve1.fence': ['ha-watchdog'] }],
  [
    (text) => targetNodeEdits(text, 'dns', ['other/pve']),
    { 'guests.dns': { vmid: 103, nodes: ['other/pve'] } },
  ],
  [
    (text) => remoteStorageEdits(text, { other: 'zfs', third: 'local' }),
    { 'defaults.failover.restoreStorageIn': { other: 'zfs' } },
  ],
  [(text) => backupStorageEdits(text, 'nas', ['pbs']), { 'defaults.backup.storage': ['pbs', 'nas'] }],
  [localShellEdits, { shell: 'local' }],
  [
    (text) => replacements(text, (value) => (value === 'env:TOKEN' ? 'file:/a, b' : undefined)),
    { 'api.token': 'file:/a, b' },
  ],
];
const ANCHORED = /^(guests\.(web|db)\.(failover|nodes)|nodes\.pve1)/;

for (const [style, text] of Object.entries(STYLES))
  test(`each edit changes only the named value, or is refused: ${style}`, () => {
    for (const [editsFor, changes] of ROWS) {
      const edited = (before: string): string => withEdits(before, editsFor(before), 'home.yaml');
      if (style === 'anchors' && Object.keys(changes).some((path) => ANCHORED.test(path))) {
        assert.throws(() => edited(text), /through the anchor &a\d$/);
        continue;
      }
      const expected = new Document(SHARED, PLAIN);
      for (const [path, value] of Object.entries(changes)) expected.setIn(path.split('.'), value);
      const result = edited(text);
      assert.deepEqual(parse(result.replace('containers:', 'guests:')), expected.toJS());
      assert.equal(InventoryFile.safeParse(parse(result)).error, undefined);
      assert.equal(edited(result), result);
      if (style === 'CRLF') assert.doesNotMatch(result, /[^\r]\n/);
    }
  });

test('an edit keeps the layout and the comments around it', () => {
  for (const [before, change, after] of [
    ['a:\n  # why\n  id:   1 # mine\n  c: 2', { set: 'x' }, 'a:\n  # why\n  id:   1 # mine\n  b: x\n  c: 2'],
    ['a:\n  id: 1', { set: '12', comment: 'new' }, "a:\n  id: 1\n  b: '12' # new"],
    ["a:\n  b: 'x#&' # old", { set: 'y' }, 'a:\n  b: y # old'],
    ['a:\n  b: x # old\n', { set: 'y', comment: '' }, 'a:\n  b: y\n'],
    ['a:\n  b:\n  - x\n  c: 1 # kept\n', { set: ['y'] }, 'a:\n  b: [ y ]\n  c: 1 # kept\n'],
    ['a: { id: 1, c: 2 }', { set: 'x' }, 'a: { id: 1, b: x, c: 2 }'],
    ['a: {}', { set: 'x' }, 'a: { b: x }'],
    ['a: # later\nc: 1', { set: 'x' }, 'a: { b: x } # later\nc: 1'],
    ['c: 1', { set: 'x', comment: 'Why.' }, 'c: 1\n\n# Why.\na:\n  b: x\n'],
    ['a: &unused { c: 1 }', { set: 'x' }, 'a: &unused { c: 1, b: x }'],
    ['c: &c 1\na: { b: *c }', { set: 2 }, 'c: &c 1\na: { b: 2 }'],
    ['a: { b: [] }', { prepend: 'x' }, 'a: { b: [ x ] }'],
    ['a: { b: [ x ] } # mine', { append: 'y' }, 'a: { b: [ x, y ] } # mine'],
    [
      'a:\n  b:\n    - x # mine\n    # - z\n',
      { append: 'y' },
      'a:\n  b:\n    - x # mine\n    - y\n    # - z\n',
    ],
    ['a:\n  b:\n  # all\n  - x # one\n  - y # two\n', { remove: 'x' }, 'a:\n  b:\n  # all\n  - y # two\n'],
    ['a:\n  b:\n  - x\n', { remove: 'x' }, 'a:\n  b:\n    []\n'],
    ['a: { c: 1, b: 2 }', { unset: true }, 'a: { c: 1 }'],
    ['c: 1', { unset: true }, 'c: 1'],
  ] as const)
    assert.equal(withEdits(before, [{ path: ['a', 'b'], ...change }], 'home.yaml'), after);
});

test('a refusal names its cause and the line to add', () => {
  for (const [text, message] of [
    ['guests:\n  web:\n    nodes:\n      - a # why\n      - b', /a comment would be lost/],
    ['guests: { db: &usual { vmid: 1 }, web: *usual }', /&usual/],
    ['guests: { web: { nodes: [&first a] }, db: { home: *first } }', /&first/],
    ['containers: { db: { vmid: 1 } }', /no entry/],
    ['guests: { web: 3 }', /layout/],
    [': [', /not valid YAML/],
  ] as const)
    assert.throws(() => withEdits(text, [{ path: ['guests', 'web', 'nodes'], set: ['c'] }], 'home.yaml'), {
      message,
      hint: /set `nodes: \[ c \]` in guests\.web$/,
    });
});

test('an anchor is edited if all of its users get the same edit', () => {
  const text = 'guests: { web: { nodes: &all [a] } }\ncontainers: { db: { nodes: *all } }';
  const edits = ['db', 'web'].map((name) => ({ path: ['guests', name, 'nodes'], append: 'b' }));
  assert.equal(withEdits(text, edits, 'home.yaml'), text.replace('[a]', '[a, b]'));
});
