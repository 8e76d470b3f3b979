/** Tests the messages about problems: all at once, each with its location and its fix, and without secrets. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InventoryError, loadInventory } from '../../../lib/inventory/load.ts';
import { container, folder, HEAD, linesIn, linesOf } from '../../support/inventory/folder.ts';

const UUID = '01234567-89ab-cdef-0123-456789abcdef';

test('the message lists every problem of every file as file:line:col: path: problem → fix', (t) => {
  const dir = folder(t, {
    'a.yaml': HEAD.replace('defaults:', 'defalts:'),
    'b.yaml': 'cluster: home\ncontainers:\n  dns:\n    vmid: 99\n   x: 2\n',
    'c.yaml': `cluster: home\ncontainers:\n${container('c', 103, '    interval: 90\n    failover: { proof: stoped }\n')}`,
  });
  assert.throws(
    () => loadInventory(dir),
    (error: unknown) => {
      assert.ok(error instanceof InventoryError);
      assert.deepEqual(error.message.replaceAll(`${dir}/`, '').split('\n'), [
        'a.yaml:5:1: defalts: is an unknown key → did you mean defaults?',
        'b.yaml:5:1: invalid YAML (wrong indentation) → align the line with the others of its block',
        'c.yaml:6:15: containers.c.interval: has no unit → for example 90s, 15m or 24h',
        'c.yaml:7:24: containers.c.failover.proof: has the unknown value "stoped" → did you mean stopped?',
      ]);
      return true;
    },
  );
});

const ONE = `containers:\n  dns:\n    vmid: 101\n    checks: [{ ping: a }]\n`;
function fenceCases(cases: Record<string, [string, RegExp]>): [string, string, RegExp][] {
  return Object.entries(cases).map(([what, [yaml, line]]) => [
    `fence: ${what}`,
    `nodes: { pve1: { fence: [{ ${yaml} }] } }\n`,
    line,
  ]);
}
/** The text that is added to a valid file (lines 1–8, then `containers:` with dns in 9–12), and the one line of output. */
const CASES: readonly [string, string, RegExp][] = [
  [
    'a duplicate name',
    `${ONE}  dns:\n    vmid: 102\n    checks: [{ ping: a }]\n`,
    /^13:3 {2}containers\.dns {2}is defined twice \(first on line 10\) {2}keep one/,
  ],
  [
    'a duplicate vmid',
    ONE + container('web', 101),
    /^14:11 {2}containers\.web\.vmid {2}vmid 101 is already used by dns in .*:11 {2}/,
  ],
  [
    'a duplicate vmid of a guest with other errors',
    `${ONE}  web: { vmid: 101, modes: off, mode: off }\n`,
    /^13:16 .*already used by dns[^]*13:21 {2}containers\.web\.modes {2}is an unknown key {2}did you mean mode\?/,
  ],
  [
    'a derived vmid pool that contains an original',
    ONE + container('web', 1_000_101),
    /^11:11 {2}containers\.dns\.vmid {2}vmid 1000101 is already used by web in .*:14 {2}.*failover\.vmids/,
  ],
  [
    'an explicit vmid pool that overlaps another',
    `${ONE}    failover: { vmids: [901, 902] }\n${container('web', 102, '    failover: { vmids: [903, 902, 903] }\n')}`,
    /^17:30 .*vmids\[1\] {2}vmid 902 is already used by dns[^]*17:35 .*vmid 903 is already used by web/,
  ],
  [
    'a vmid too large for the default pool',
    `containers:\n${container('web', 1_000_000)}`,
    /^11:11 {2}containers\.web\.vmid {2}is too large to derive.*failover\.vmids/,
  ],
  [
    'a vmid below 100',
    `containers:\n${container('web', 99)}`,
    /^11:11 {2}containers\.web\.vmid {2}must be at least 100/,
  ],
  [
    'a vmid as text',
    'containers:\n  web: { vmid: "one", checks: [{ ping: a }] }\n',
    /^10:16 {2}containers\.web\.vmid {2}must be a number, but is text/,
  ],
  [
    'a guest without a vmid',
    'containers:\n  web: { checks: [{ ping: a }] }\n',
    /^10:3 {2}containers\.web\.vmid {2}is missing {2}add vmid:/,
  ],
  [
    'an unknown key',
    `${ONE}    failureTreshold: 3\n`,
    /^13:5 {2}containers\.dns\.failureTreshold {2}is an unknown key {2}did you mean failureThreshold\?/,
  ],
  [
    'an unknown key unlike any other',
    'xyzzy: 3\n',
    /^9:1 {2}xyzzy {2}is an unknown key {2}valid keys are cluster, api,/,
  ],
  [
    'a key that belongs elsewhere',
    `${ONE}    failover: { standby: true }\n`,
    /^13:17 .*standby {2}is an unknown key {2}move it to containers\.dns\.standby/,
  ],
  [
    'a key that belongs to the whole inventory',
    `${ONE}    notify: { to: [] }\n`,
    /^13:5 .*notify {2}is an unknown key {2}move it to the top level/,
  ],
  [
    'same-vmid without a shell',
    `${ONE}    failover: { identity: same-vmid }\n`,
    /^13:27 .*identity {2}needs a root shell on the nodes of home {2}add shell: /,
  ],
  ['a duration without unit', `${ONE}    interval: 90\n`, /^13:15 .*interval {2}has no unit/],
  ['a bad duration', `${ONE}    interval: 1 minute\n`, /^13:15 .*interval {2}is not a duration {2}.*1m30s/],
  [
    'a duration out of bounds',
    `${ONE}    interval: 0s\n    failover: { verify: 7d }\n`,
    /^13:15 .*interval {2}is too short {2}set at least 1 s[^]*verify {2}is too long {2}set at most 1 h/,
  ],
  [
    'a timeout over a minute',
    'containers:\n  web: { vmid: 101, checks: [{ ping: a, timeout: 61s }] }\n',
    /^10:50 .*timeout {2}is too long {2}set at most 1 min/,
  ],
  [
    'a guest without checks',
    'containers:\n  web: { vmid: 101 }\n',
    /^10:3 {2}containers\.web\.checks {2}is missing {2}add at least one check/,
  ],
  ['an empty list of nodes', `${ONE}    nodes: []\n`, /^13:5 {2}containers\.dns\.nodes {2}is missing/],
  [
    'an unknown cluster',
    `${ONE}    nodes: [hom/pve2]\n`,
    /^13:13 {2}containers\.dns\.nodes\[0\] {2}cluster hom is not in the inventory {2}did you mean home\/pve2\?/,
  ],
  [
    'a node name in a different case',
    `nodes: { PVE2: }\n${ONE}`,
    /^8:11 {2}defaults\.nodes\[0\] {2}there is no node named pve2 {2}did you mean PVE2\?/,
  ],
  [
    'a duplicate node',
    `${ONE}    nodes: [pve2, home/pve2]\n`,
    /^13:19 .*nodes\[1\] {2}home\/pve2 is listed twice/,
  ],
  [
    'a bad node name',
    `${ONE}    nodes: [pve_2, -pve]\n`,
    /^13:13 .*must be a node, or cluster\/node[^]*13:20/,
  ],
  [
    'a bad guest name',
    `containers:\n${container('Web_1', 101)}`,
    /^10:3 {2}containers\.Web_1 {2}must be a guest name/,
  ],
  [
    'control characters in a name',
    'containers:\n  "a\\e[2Jb":\n    vmid: 101\n',
    /^10:3 {2}containers {2}has the key "a\\u001b\[2Jb" with control characters/,
  ],
  [
    'control characters in a value',
    ONE.replace('ping: a', 'ping: "a\\e[2J"'),
    /^12:22 .*ping {2}contains control characters[^]*is not a host/,
  ],
  [
    '__proto__',
    '__proto__: { a: 1 }\n',
    /^9:1 {2}has the key "__proto__", which is reserved|^9:1 {4}has the key "__proto__", which is reserved/,
  ],
  [
    'constructor',
    'containers:\n  constructor: { vmid: 101 }\n',
    /^10:3 {2}containers {2}has the key "constructor", which is reserved/,
  ],
  [
    'a merge key',
    'containers:\n  web:\n    <<: { vmid: 101 }\n    vmid: 102\n    checks: [{ ping: a }]\n',
    /^11:5 .*is a YAML merge key, which is not supported/,
  ],
  ['a tag', 'containers: !!map {}\n', /^9:1\d? {2}containers {2}has a YAML tag/],
  ['a second document', '---\ncluster: b\n', /^9:1 .*second YAML document/],
  ['a complex key', '? [a]\n: 1\n', /^9:3 .*has a key that is not plain text/],
  [
    'an empty section',
    'containers:\n',
    /^9:1 {2}containers {2}must be a mapping, but is empty {2}set a value, or remove/,
  ],
  [
    'a check without kind',
    'containers:\n  web: { vmid: 101, checks: [{ timeout: 3s }] }\n',
    /^10:30 .*checks\[0\] {2}has no check type/,
  ],
  [
    'a check with two kinds',
    'containers:\n  web: { vmid: 101, checks: [{ ping: a, tcp: "a:1" }] }\n',
    /^10:30 .*checks\[0\] {2}has more than one check type/,
  ],
  ['a tcp check without port', ONE.replace('ping: a', 'tcp: 10.0.0.53'), /^12:21 .*tcp {2}is not host:port/],
  [
    'IPv6 without brackets',
    ONE.replace('ping: a', 'tcp: "fd00::1:53"'),
    /^12:21 .*tcp {2}is not host:port {2}.*\[fd00::53\]:53/,
  ],
  ['a host that would be an option', ONE.replace('ping: a', 'ping: -f'), /^12:22 .*ping {2}is not a host/],
  ['an impossible address', ONE.replace('ping: a', 'ping: 10.0.0.300'), /^12:22 .*ping {2}is not a host/],
  ['a port out of range', ONE.replace('ping: a', 'tcp: "a:65536"'), /^12:21 .*tcp {2}is not host:port/],
  [
    'another scheme',
    ONE.replace('ping: a', 'http: "file:///etc/passwd"'),
    /^12:22 .*http {2}is not an http\(s\) URL/,
  ],
  [
    'a bad status',
    ONE.replace('ping: a', 'http: { url: "http://a", status: [399-200, 99] }'),
    /status\[0\] {2}is not a range[^]*status\[1\] {2}must be at least 100/,
  ],
  [
    'a body with HEAD',
    ONE.replace('ping: a', 'http: { url: "http://a", method: HEAD, body: x }'),
    /http\.body {2}cannot be checked with method HEAD/,
  ],
  [
    'bad parts of a dns check',
    ONE.replace('ping: a', 'dns: { server: "a b", name: "x..y", type: AXFR }'),
    /type {2}has the unknown value "AXFR"/,
  ],
  [
    'a bad check on one line',
    ONE.replace('{ ping: a }', 'tcp:10.0.0.53, "tpc:10.0.0.53:53", "https://a b/"'),
    /checks\[0\] {2}is not a check {2}write tcp:host:port[^]*checks\[1\] {2}is not a check[^]*checks\[2\] {2}is not an http/,
  ],
  [
    'a bad canary',
    'canaries: [ping:-f, "dns:10.0.0.1", 5, "http:http://u:p@a/"]\n',
    /^9:12 {2}canaries\[0\] {2}is not a canary[^]*9:21 [^]*9:37 {2}canaries\[2\] {2}must be text or a mapping, but is a number[^]*canaries\[3\] {2}contains credentials/,
  ],
  [
    'an unknown fence',
    'nodes: { pve1: { fence: [redfish] } }\n',
    /^9:26 {2}nodes\.pve1\.fence\[0\] {2}is not a fence driver/,
  ],
  ...fenceCases({
    'an agent that cuts storage, not power': [
      'agent: { name: fence_scsi }',
      /agent\.name {2}fence_scsi does not switch/,
    ],
    'an agent that cuts the network, not power': [
      'agent: { name: fence_aws_vpc_net }',
      /agent\.name {2}fence_aws_vpc_net does not switch/,
    ],
    'an option that cuts the network, not power': [
      'agent: { name: fence_azure_arm, options: { network_fencing: 1 } }',
      /options\.network_fencing {2}would disconnect the network but leave the power on/,
    ],
    'an option that treats a missing switch as off': [
      'agent: { name: fence_apc, options: { missing_as_off: 1 } }',
      /options\.missing_as_off {2}would report a nonexistent plug as off/,
    ],
    'an option that names a program': [
      'agent: { name: fence_ipmilan, options: { ipmitool_path: /tmp/x } }',
      /options\.ipmitool_path {2}names a program or file/,
    ],
    'a password among the options': [
      'agent: { name: fence_ipmilan, options: { passwd: sesame } }',
      /options\.passwd {2}is a secret {2}move it to password or secrets/,
    ],
    'an option with a line break': [
      'agent: { name: fence_ipmilan, options: { ip: "a\\naction=on" } }',
      /options\.ip {2}must be one line/,
    ],
    'an agent by path': [
      'agent: { name: ../../tmp/fence_x }',
      /agent\.name {2}must be the name of a fence agent/,
    ],
    'a controller without TLS': [
      'redfish: { url: "http://10.0.0.9", user: a, password: env:X }',
      /redfish\.url {2}is not the URL of a management controller/,
    ],
    'a program among the secrets': [
      'agent: { name: fence_ipmilan, secrets: { passwd_script: env:X } }',
      /secrets\.passwd_script {2}names a program or file, which is not allowed in an inventory {2}remove the option/,
    ],
    'a literal password of a controller': [
      'redfish: { url: "https://10.0.0.9", user: a, password: sesame }',
      /redfish\.password {2}must be a reference to a secret, not a literal value/,
    ],
    'a plug by its URL': [
      'shelly: { host: "http://10.0.0.71/", gen: 2 }',
      /shelly\.host {2}must be an address or host name/,
    ],
    'a Shelly without a generation': ['shelly: { host: 10.0.0.71 }', /shelly\.gen {2}is missing/],
    'a user of a Shelly that has only admin': [
      'shelly: { host: 10.0.0.71, gen: 2, user: me, password: env:X }',
      /shelly\.user {2}is always admin/,
    ],
    'the same plug twice under all': [
      'all: [{ tasmota: { host: 10.0.0.71 } }, { tasmota: { host: 10.0.0.71 } }]',
      /all\[1\] {2}repeats an earlier fence device/,
    ],
    'a single device under all': ['all: [{ tasmota: { host: 10.0.0.71 } }]', /all {2}/],
    'a manual fence under all': [
      'all: [{ tasmota: { host: a } }, { manual: {} }]',
      /all\[1\]\.manual {2}is an unknown key/,
    ],
    'two drivers in one entry': [
      'manual: {}, agent: { name: fence_apc }',
      /must have exactly one fence driver {2}set one of http, shelly, tasmota, agent, redfish, all, /,
    ],
  }),
  [
    'an empty fence entry',
    'nodes: { pve1: { fence: [{}] } }\n',
    /fence\[0\] {2}must have exactly one fence driver/,
  ],
  ['a bad MAC', `${ONE}    macs: ["00:11"]\n`, /^13:12 .*macs\[0\] {2}must be a MAC address/],
];

for (const [name, more, expected] of CASES) {
  test(`${name} is refused`, (t) => {
    assert.match(linesOf(t, HEAD + more).join('\n'), expected);
  });
}

const API: readonly [string, string, RegExp][] = [
  ['http', '["http://10.0.0.11:8006"]', /endpoints\[0\] {2}is not an API endpoint/],
  ['a path', '["https://10.0.0.11:8006/api2"]', /is not an API endpoint/],
  ['user info', '["https://root@10.0.0.11:8006"]', /is not an API endpoint/],
  ['bare IPv6', '["https://fd00::1"]', /is not an API endpoint/],
  [
    'a duplicate',
    '["https://Pve1", "https://pve1:8006/"]',
    /^3:31 {2}api\.endpoints\[1\] {2}is already listed in .*:3 /,
  ],
  ['none', '[]', /^3:3 {2}api\.endpoints {2}must have at least 1 entries/],
];
for (const [name, endpoints, expected] of API) {
  test(`endpoints: ${name} is refused`, (t) => {
    assert.match(linesOf(t, HEAD.replace('["https://10.0.0.11:8006"]', endpoints)).join('\n'), expected);
  });
}

test('tls takes exactly one method, and a fingerprint must be valid', (t) => {
  const tls = (text: string): string =>
    linesOf(t, HEAD.replace('  token:', `  tls: ${text}\n  token:`)).join('\n');
  assert.match(
    tls('{ fingerprint: "AB:CD" }'),
    /^4:23 {2}api\.tls\.fingerprint {2}is not a SHA-256 fingerprint/,
  );
  assert.match(
    tls(`{ fingerprint: ["${'AB:'.repeat(31)}CD", "AB:CD"] }`),
    /^4:\d+ {2}api\.tls\.fingerprint\[1\] {2}is not a SHA-256 fingerprint/,
  );
  assert.match(tls('{ fingerprint: [] }'), /api\.tls\.fingerprint {2}must have at least 1 /);
  assert.match(tls('{ fingerprint: 7 }'), /api\.tls\.fingerprint {2}must be text or a list, /);
  assert.match(
    tls('{ ca: /etc/ca.pem, insecure: true }'),
    /^4:3 {2}api\.tls {2}has more than one verification method/,
  );
  assert.match(tls('{ ca: ../ca.pem }'), /api\.tls\.ca {2}is outside the inventory directory/);
});

test('each cluster is defined by exactly one file', (t) => {
  const lines = linesIn(
    folder(t, {
      'a.yaml': HEAD,
      'b.yaml': HEAD.replace('10.0.0.11', '10.0.0.12'),
      'c.yaml': 'cluster: hone\n',
      'd.yaml': 'cluster: home\ncanaries: [ping:a]\n',
      'e.yaml': 'containers: {}\n',
    }),
  );
  assert.deepEqual(lines.length, 4);
  assert.match(lines[0] ?? '', /^2:1 {2}api {2}is already defined for cluster home in .*a\.yaml:2 /);
  assert.match(
    lines[1] ?? '',
    /^1:10 {2}cluster {2}no file defines api for cluster hone {2}did you mean home\?/,
  );
  assert.match(
    lines[2] ?? '',
    /^2:1 {2}canaries {2}belongs in the file that defines api for cluster home {2}move it to .*a\.yaml/,
  );
  assert.match(lines[3] ?? '', /^1:1 {2}cluster {2}is missing {2}add cluster: NAME/);
});

test('an endpoint cannot belong to two clusters', (t) => {
  const dir = folder(t, { 'a.yaml': HEAD, 'b.yaml': HEAD.replace('cluster: home', 'cluster: other') });
  assert.match(linesIn(dir).join('\n'), /^3:15 {2}api\.endpoints\[0\] {2}is already listed in .*a\.yaml:3/);
});

test('names must be unique across files, and limits and global hooks must agree', (t) => {
  const hooks = { 'hooks/a': '#!/bin/sh\n', 'hooks/b': '#!/bin/sh\n' };
  const lines = linesIn(
    folder(t, {
      'a.yaml': `${HEAD}limits: { failoversPerRun: 2 }\nhooks: { before: [hooks/a] }\ncontainers:\n${container('x', 101)}`,
      'b.yaml': `limits: { failoversPerHour: 5, failoversPerRun: 3 }\nhooks: { before: [hooks/b] }\n`,
      'c.yaml': `cluster: home\ncontainers:\n${container('x', 102)}`,
      ...hooks,
    }),
  );
  assert.equal(lines.length, 3);
  assert.match(lines[0] ?? '', /^1:49 {2}limits\.failoversPerRun {2}differs from .*a\.yaml:9/);
  assert.match(lines[1] ?? '', /^2:10 {2}hooks\.before {2}differs from .*a\.yaml:10/);
  assert.match(lines[2] ?? '', /^3:3 {2}containers\.x {2}is already defined in .*a\.yaml:12/);
});

test('an invalid default is reported once, however many guests inherit it', (t) => {
  const text = `${HEAD}  hooks: { after: [hooks/none] }\ncontainers:\n${container('a', 101)}${container('b', 102)}`;
  assert.deepEqual(linesOf(t, text), [
    '9:20  defaults.hooks.after[0]  does not exist  use a path relative to the inventory directory',
  ]);
});

test('a literal secret is refused without being printed', (t) => {
  const literals = [
    'root@pam!x=' + UUID,
    'hunter2hunter2',
    '*hunter2hunter2',
    '!hunter2hunter2',
    '"hunter2hunter2',
    'env:hunter2-hunter2',
  ];
  for (const literal of literals) {
    const text = HEAD.replace('env:PROXWARDEN_HOME_TOKEN', literal);
    const all = linesOf(t, text).join('\n');
    assert.doesNotMatch(all, /hunter2|89ab/, literal);
    // The parser notices an open quote only at the end of the file.
    assert.match(all, literal.startsWith('"') ? /^9:1 / : /^4:/, literal);
  }
});

test('a literal password of a fence is refused too', (t) => {
  const fence = `nodes: { a: { fence: [{ http: { off: "http://p/", status: { url: "http://p/", field: a, off: b }, password: sesame } }] } }\n`;
  const lines = linesOf(t, HEAD + fence);
  assert.equal(lines.length, 1);
  assert.match(
    lines[0] ?? '',
    /password {2}must be a reference to a secret, not a literal value {2}move the secret to a file or an environment variable/,
  );
  assert.doesNotMatch(lines[0] ?? '', /sesame/);
});

test('a UUID counts as a secret only in a complete token, or where a secret is expected', (t) => {
  const hook = (...args: string[]): string =>
    linesOf(t, `${HEAD}hooks: { before: [{ path: x, args: ${JSON.stringify(args)} }] }\n`).join('\n');
  const secret = /looks like an API token's secret/;
  for (const args of [
    ['--token', UUID],
    [`--api-key=${UUID}`],
    [`root@pam!x=${UUID}`],
    ['-H', `Authorization: PVEAPIToken=a@pve!b=${UUID}`],
  ])
    assert.match(hook(...args), secret);
  for (const args of [['--machine', UUID], [`https://example.org/${UUID}`], ['--token', 'none', UUID]])
    assert.doesNotMatch(hook(...args), secret);
  const webhook = (header: string): string =>
    `${HEAD}notify: { to: [{ webhook: { url: 'https://example.org/${UUID}', headers: { ${header}: '${UUID}' } } }] }\n`;
  assert.match(linesOf(t, webhook('X-Auth-Token')).join('\n'), /headers\.X-Auth-Token {2}looks like/);
  for (const text of [webhook('X-Machine'), `${HEAD}heartbeat: { url: 'https://hc-ping.com/${UUID}' }\n`])
    assert.doesNotThrow(() => loadInventory(folder(t, { 'home.yaml': text })));
});

test('a possible secret is never printed, even as a key or an invalid value', (t) => {
  const places = [
    `${HEAD}hooks: { before: [{ path: x, args: [--token, ${UUID}] }] }\n`,
    `${HEAD}x-${UUID}: 1\n`,
    HEAD.replace('cluster: home', `cluster: '${UUID} !'`),
    `${HEAD}defaults2: ${UUID}\n`,
    HEAD.replace('nodes: [pve2]', `mode: ${UUID}`),
  ];
  for (const text of places) {
    const all = linesOf(t, text).join('\n');
    assert.match(
      all,
      /looks like an API token's secret|is an unknown key|must be a cluster name|unknown value/,
    );
    assert.doesNotMatch(all, /89ab/);
  }
});

test('a secret reference must be env:NAME or file:PATH', (t) => {
  const token = (text: string): string =>
    linesOf(t, HEAD.replace('env:PROXWARDEN_HOME_TOKEN', text)).join('\n');
  assert.match(token('file:../home.token'), /^4:10 {2}api\.token {2}is outside the inventory directory/);
  assert.match(token('"file:"'), /^4:10 {2}api\.token {2}has no path/);
  assert.match(token('env:1X'), /is not a valid variable name/);
  assert.match(token('12345'), /must be text, but is a number/);
});

test('api needs either a token or a user with a password, and never a literal secret', (t) => {
  const api = (text: string): string[] =>
    linesOf(t, HEAD.replace('  token: env:PROXWARDEN_HOME_TOKEN\n', text));
  assert.deepEqual(api('  token: env:T\n  user: a@pve\n  password: env:P\n'), [
    '5:3  api.user  cannot be combined with api.token  keep either token, or user and password',
  ]);
  assert.deepEqual(api('  password: env:P\n  token: env:T\n'), [
    '4:3  api.password  cannot be combined with api.token  keep either token, or user and password',
  ]);
  assert.deepEqual(api(''), [
    '2:1  api.token  is missing  add token: env:NAME or file:PATH (or user and password)',
  ]);
  assert.deepEqual(api('  user: a@pve\n'), [
    '2:1  api.password  is missing  add password: env:NAME or file:PATH',
  ]);
  assert.deepEqual(api('  password: env:P\n'), ['2:1  api.user  is missing  add user: USER@REALM']);
  assert.deepEqual(api('  user: a@pve\n  password: hunter2\n'), [
    '5:13  api.password  must be a reference to a secret, not a literal value  move the secret to a file or an environment variable, and write file:/PATH or env:NAME',
  ]);
  for (const user of ['a', 'a@pve!cli', 'a@', '"a b@pve"'])
    assert.deepEqual(api(`  user: ${user}\n  password: env:P\n`), [
      '4:9  api.user  must be user@realm, without a token name  for example proxwarden@pve',
    ]);
});

test('a keepApart group must name existing guests and be defined once', (t) => {
  const lines = linesIn(
    folder(t, {
      'a.yaml': `${HEAD}keepApart: { dns: [dns1, dsn2], one: [dns1] }\ncontainers:\n${container('dns1', 101)}${container('dns2', 102)}`,
      'b.yaml': 'keepApart: { dns: [dns1, dns2] }\n',
    }),
  );
  assert.match(
    lines[0] ?? '',
    /^9:26 {2}keepApart\.dns\[1\] {2}the inventory has no guest named dsn2 {2}did you mean dns2\?/,
  );
  assert.match(lines[1] ?? '', /keepApart\.one /);
  assert.match(
    lines[2] ?? '',
    /^1:14 {2}keepApart\.dns {2}is already defined in .*a\.yaml:9 {2}define each group once/,
  );
  assert.equal(lines.length, 3);
});

test('needs must name existing guests without a cycle, and each problem is reported once', (t) => {
  const entry = (name: string, vmid: number, needs: string): string =>
    `${container(name, vmid)}    needs: [${needs}]\n`;
  const lines = linesIn(
    folder(t, {
      'a.yaml': `${HEAD}containers:\n${entry('app', 101, 'db, cache')}${entry('db', 102, 'files, bd')}${entry('own', 103, 'own')}`,
      'b.yaml': `cluster: home\ncontainers:\n${entry('files', 104, 'app')}${entry('cache', 105, 'files')}${entry('web', 106, 'app, db')}`,
    }),
  );
  assert.deepEqual(lines, [
    '17:20  containers.db.needs[1]  the inventory has no guest named bd  did you mean db?',
    '21:13  containers.own.needs[0]  refers to the guest itself  remove own',
    '6:13  containers.files.needs[0]  is a circular dependency (app needs db needs files needs app)  remove one of these dependencies',
  ]);
});
