import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { nodeTypoWarnings } from '../../../lib/inventory/resolve/node-typos.ts';
import { container, folder, HEAD, linesIn, linesOf } from '../../support/inventory/folder.ts';
import { FULL, HOOKS, LAB } from './full.ts';

test('several certificates may be pinned, one for each node', (t) => {
  const pins = ['ab', 'cd'].map((pair) => `${`${pair}:`.repeat(31)}ef`);
  const text = LAB.replace(
    '  token:',
    `  tls: { fingerprint: [${pins.map((pin) => `"${pin}"`).join(', ')}] }\n  token:`,
  );
  const inventory = loadInventory(folder(t, { 'lab.yml': text }));
  assert.deepEqual(inventory.clusters['lab']?.tls, {
    kind: 'fingerprint',
    sha256: pins.map((pin) => pin.toUpperCase()),
  });
});

test('a full inventory is resolved', (t) => {
  const dir = folder(t, { 'home.yaml': FULL, 'lab.yml': LAB, ...HOOKS });
  const inventory = loadInventory(dir);
  const home = inventory.clusters['home'];
  const dns = inventory.guests['dns'];
  assert.ok(home !== undefined && dns !== undefined);
  assert.deepEqual(home.endpoints, [
    'https://10.0.0.11:8006',
    'https://pve2.example.org:8006',
    'https://[fd00::13]:443',
  ]);
  assert.deepEqual(home.credentials, {
    kind: 'token',
    token: { kind: 'file', path: '/etc/proxwarden/home.token' },
  });
  assert.deepEqual(home.tls, { kind: 'fingerprint', sha256: [`${'AB:'.repeat(31)}CD`] });
  assert.equal(home.timeoutMs, 10_000);
  assert.deepEqual(
    home.canaries.map((canary) => [canary.label, canary.timeoutMs, canary.attempts]),
    [
      ['ping 10.0.0.1', 3000, 2],
      ['tcp [fd00::1]:8007', 3000, 2],
      ['http://10.0.0.1/', 3000, 2],
      ['dns 10.0.0.1 example.org', 3000, 2],
      ['tcp 10.0.0.2:22', 1000, 1],
    ],
  );
  assert.deepEqual(home.nodes['pve1']?.fence, [
    {
      driver: 'http',
      off: { url: 'http://10.0.0.90/rpc/Switch.Set', method: 'POST', body: '{"id":0,"on":false}' },
      status: {
        url: 'http://10.0.0.90/rpc/Switch.GetStatus?id=0',
        method: 'GET',
        field: 'output',
        off: false,
      },
      timeoutMs: 10_000,
      user: 'admin',
      password: { kind: 'env', name: 'PLUG_PASSWORD' },
    },
    { driver: 'manual', validMs: 600_000, hasOwnValidity: true },
  ]);
  assert.deepEqual(home.nodes['pve2']?.fence, [{ driver: 'manual', validMs: 1_800_000 }]);
  assert.deepEqual(home.nodes['pve4']?.fence, [
    {
      driver: 'agent',
      agent: 'fence_apc',
      options: { ip: '10.0.0.9', plug: '3', ssl: '1' },
      secrets: { password: { kind: 'env', name: 'A' }, snmp_priv_passwd: { kind: 'env', name: 'B' } },
      timeoutMs: 60_000,
    },
    {
      driver: 'redfish',
      url: 'https://10.0.0.8',
      system: '1',
      user: 'op',
      password: { kind: 'env', name: 'C' },
      tls: { kind: 'system' },
      timeoutMs: 5_000,
    },
  ]);
  assert.deepEqual(home.nodes['pve3']?.fence, []);
  assert.deepEqual(
    dns.checks.map((check) => check.label),
    [
      'tcp 10.0.0.53:53',
      'dns 10.0.0.53 example.org',
      'dns 10.0.0.53:5353 example.org AAAA',
      'http://10.0.0.53/admin',
      'http://10.0.0.53/?…',
      'https://10.0.0.53/',
      'https://10.0.0.54/',
      'ping 10.0.0.53',
      'exec hooks/check_dns',
      'exec hooks/check_dns',
    ],
  );
  const [, , , admin, , head, own, , exec, verbose] = dns.checks;
  assert.ok(
    admin?.kind === 'http' && head?.kind === 'http' && exec?.kind === 'exec' && verbose?.kind === 'exec',
  );
  assert.deepEqual([admin.status, admin.body, admin.insecure], [[[200, 399]], 'Pi-hole', false]);
  assert.deepEqual(
    [head.status, head.method, head.insecure],
    [
      [
        [200, 200],
        [300, 302],
        [404, 404],
      ],
      'HEAD',
      true,
    ],
  );
  assert.ok(own?.kind === 'http' && own.tls?.kind === 'fingerprint');
  assert.deepEqual(
    [exec.path, exec.args, exec.timeoutMs],
    [join(inventory.dir, 'hooks/check_dns'), [], 10_000],
  );
  assert.deepEqual([verbose.args, verbose.attempts], [['-v'], 1]);
  const { checks: _checks, ...rest } = dns;
  assert.deepEqual(rest, {
    name: 'dns',
    file: join(dir, 'home.yaml'),
    line: 36,
    cluster: 'home',
    vmid: 101,
    mode: 'protect',
    priority: 1,
    nodes: [
      { cluster: 'home', node: 'pve2' },
      { cluster: 'home', node: 'pve3' },
      { cluster: 'lab', node: 'pve9' },
    ],
    require: 'all',
    intervalMs: 30_000,
    failureThreshold: 3,
    rebootGraceMs: 900_000,
    serviceGraceMs: 120_000,
    nodeGraceMs: 120_000,
    recoveryThreshold: 2,
    macs: ['BC:24:11:00:00:01'],
    backup: {
      storage: 'nas',
      maxAgeMs: 43_200_000,
      beforeFailover: 'when-source-alive',
      requireVerified: false,
      mode: 'auto',
      keep: null,
    },
    failover: {
      auto: true,
      identity: 'new-vmid',
      proof: 'stopped',
      returnRisk: 'refused',
      autoRestart: false,
      autostart: 'pve',
      cooldownMs: 3_600_000,
      unseenRisk: 'refused',
      restoreStorage: 'local-lvm',
      mountStorage: {},
      restoreVia: 'api',
      acceptLoss: [],
      vmids: [1, 2, 3, 4, 5, 6, 7, 8, 9].map((k) => k * 1_000_000 + 101),
      placement: 'order',
      maxAttempts: 2,
      maxPerDay: 2,
      verifyMs: 120_000,
      restart: 1,
    },
    home: null,
    elsewhere: {
      lab: {
        vmids: [101, ...Array.from({ length: 33 }, (_, k) => (k + 1) * 10_000_000 + 101)],
        backupStorage: 'nas',
        restoreStorage: 'local-lvm',
        mountStorage: {},
      },
    },
    hooks: {
      before: [{ path: join(inventory.dir, 'hooks/notify'), args: [], timeoutMs: 60_000 }],
      after: [],
    },
  });
  assert.deepEqual(inventory.limits, {
    failoversPerRun: 1,
    failoversPerHour: 6,
    restoresPerNode: 1,
    restoresPerStorage: 2,
  });
  assert.deepEqual(inventory.files, [join(dir, 'home.yaml'), join(dir, 'lab.yml')]);
  assert.deepEqual(inventory.warnings, []);
});

test('settings take precedence in the order guest, file defaults, cluster defaults, built-in', (t) => {
  const dir = folder(t, {
    'home.yaml': `${HEAD}  interval: 20s\n  failureThreshold: 5\n  hooks: { before: [hooks/notify] }\ncontainers:\n${container('a', 101)}`,
    'more.yaml': `cluster: home\ndefaults: { interval: 30s, backup: { maxAge: 1h } }\ncontainers:\n${container('b', 102)}${container('c', 103, '    interval: 40s\n    hooks: { before: [] }\n')}`,
    ...HOOKS,
  });
  const { guests } = loadInventory(dir);
  const seen = Object.values(guests).map((c) => [
    c.name,
    c.intervalMs,
    c.failureThreshold,
    c.recoveryThreshold,
    c.backup.storage,
    c.backup.maxAgeMs,
    c.hooks.before.length,
  ]);
  assert.deepEqual(seen, [
    ['a', 20_000, 5, 2, 'nas', 86_400_000, 1],
    ['b', 30_000, 5, 2, 'nas', 3_600_000, 1],
    ['c', 40_000, 5, 2, 'nas', 3_600_000, 0],
  ]);
});

test('an inventory without guests is valid', (t) => {
  const inventory = loadInventory(folder(t, { 'home.yaml': HEAD }));
  assert.deepEqual(inventory.guests, {});
  assert.deepEqual(inventory.limits, {
    failoversPerRun: 3,
    failoversPerHour: 6,
    restoresPerNode: 1,
    restoresPerStorage: 2,
  });
});

test('observe needs no targets, off needs nothing but a vmid', (t) => {
  const head = 'cluster: home\napi: { endpoints: ["https://10.0.0.11"], token: env:T }\n';
  const off = loadInventory(folder(t, { 'a.yaml': `${head}containers: { a: { vmid: 101, mode: off } }\n` }));
  assert.equal(off.guests['a']?.mode, 'off');
  const observe = `${head}containers: { a: { vmid: 5000101, mode: observe, backup: { storage: nas }, checks: [{ ping: a }] } }\n`;
  assert.deepEqual(loadInventory(folder(t, { 'a.yaml': observe })).guests['a']?.failover.vmids, []);
});

test('a later derived vmid that a file assigns to another guest belongs to that guest', (t) => {
  const two = `${HEAD}containers:
  a: { vmid: 101, checks: [{ ping: a }] }
  b: { vmid: 102, checks: [{ ping: b }], failover: { vmids: [901, 11000101] } }
`;
  const { guests } = loadInventory(folder(t, { 'a.yaml': two }));
  assert.deepEqual(guests['a']?.failover.othersVmids, [11_000_101]);
  assert.deepEqual(guests['b']?.failover.vmids, [901, 11_000_101]);
});

test('accepts CRLF, a byte order mark, aliases and numeric names', (t) => {
  const text = `${HEAD}containers:\n  "7":\n    vmid: 101\n    checks: &c [{ ping: 10.0.0.53 }]\n  8:\n    vmid: 102\n    checks: *c\n`;
  const plain = loadInventory(folder(t, { 'a.yaml': text }));
  const windows = loadInventory(folder(t, { 'a.yaml': `\uFEFF${text.replaceAll('\n', '\r\n')}` }));
  assert.deepEqual(Object.keys(plain.guests), ['7', '8']);
  assert.equal(windows.digest, plain.digest);
  assert.equal(windows.guests['8']?.line, plain.guests['8']?.line);
  const broken = `\uFEFF${HEAD}oops: 1\n`.replaceAll('\n', '\r\n');
  assert.deepEqual(
    linesOf(t, broken).map((line) => line.split('  ')[0]),
    ['9:1'],
  );
});

test('the digest depends on the settings, not on their formatting', (t) => {
  const digest = (text: string, more: Record<string, string> = {}): string =>
    loadInventory(folder(t, { 'home.yaml': text, ...HOOKS, ...more })).digest;
  const hook = 'hooks: { before: [hooks/notify] }\n';
  const base = digest(`${HEAD}${hook}containers:\n${container('a', 101)}`);
  assert.match(base, /^[0-9a-f]{64}$/);
  assert.equal(digest(`# moved\n\n${hook}${HEAD}containers:\n${container('a', 101)}`), base);
  assert.equal(
    digest(`${HEAD}${hook}`, { 'x.yaml': `cluster: home\ncontainers:\n${container('a', 101)}` }),
    base,
  );
  assert.equal(digest(`${HEAD}${hook}containers:\n${container('a', 101, '    interval: 1m\n')}`), base);
  assert.notEqual(digest(`${HEAD}${hook}containers:\n${container('a', 102)}`), base);
  assert.notEqual(digest(`${HEAD}containers:\n${container('a', 101)}`), base);
  assert.notEqual(
    digest(`${HEAD}${hook}limits: { failoversPerRun: 4 }\ncontainers:\n${container('a', 101)}`),
    base,
  );
});

test('hidden files, other extensions and subdirectories are not read', (t) => {
  const dir = folder(t, {
    'a.yaml': HEAD,
    '.b.yaml': '{',
    'c.txt': '{',
    'schema.json': '[',
    'example/d.yaml': '{',
  });
  assert.deepEqual(loadInventory(dir).files, [join(dir, 'a.yaml')]);
});

test('warns about a node name that looks like a typo, unless several guests use it', () => {
  const clusters = { home: { nodes: { pve1: { fence: [] }, pve2: { fence: [] }, pve3: { fence: [] } } } };
  const to = (name: string, ...nodes: string[]) => ({
    [name]: { name, file: 'a.yaml', line: 7, nodes: nodes.map((node) => ({ cluster: 'home', node })) },
  });
  const slips = nodeTypoWarnings(clusters, {
    ...to('dns', 'pve2', 'pve5', 'pve33', 'attic'),
    ...to('db', 'pve4'),
    ...to('web', 'pve4'),
  });
  assert.equal(slips.length, 1);
  assert.match(slips[0] ?? '', /^a\.yaml:7: target node pve33 of dns .*did you mean pve3\?/);
});

test('warns about unsafe settings', (t) => {
  const text = HEAD.replace('  token:', '  tls: { insecure: true }\n  token:');
  const fenced = `nodes: { pve1: { fence: [] } }\ncontainers:\n${container('a', 101, '    failover: { proof: fenced }\n')}`;
  const { warnings } = loadInventory(folder(t, { 'a.yaml': text + fenced }));
  assert.equal(warnings.length, 2);
  assert.match(
    warnings.join('\n'),
    /home.*tls\.insecure[^]*a: .*proof is fenced and no node of home has a fence/,
  );
});

test('programs outside the directory must be listed in PROXWARDEN_ALLOWED_HOOKS', (t) => {
  const text = `${HEAD}hooks: { before: [/bin/sh] }\ncontainers:\n${container('a', 101)}`;
  const dir = folder(t, { 'a.yaml': text });
  assert.match(
    linesIn(dir).join('\n'),
    /^9:19 {2}hooks\.before\[0\] {2}is outside the inventory directory {2}.*PROXWARDEN_ALLOWED_HOOKS/,
  );
  const env = { PROXWARDEN_ALLOWED_HOOKS: '/nowhere:/bin/sh' };
  assert.equal(loadInventory(dir, { env }).guests['a']?.hooks.before[0]?.path, '/bin/sh');
  const gone = folder(t, { 'a.yaml': text.replace('/bin/sh', '/nowhere') });
  assert.match(linesIn(gone, env).join('\n'), /cannot be accessed \(ENOENT\)/);
});

test('a password reference is resolved like a token’s, and the user is part of the digest', (t) => {
  const api = (user: string): string =>
    `cluster: lab\napi: { endpoints: ["https://10.9.0.1"], user: ${user}, password: file:lab.password }\n`;
  const load = (text: string) => loadInventory(folder(t, { 'a.yaml': text }), { env: {} });
  const inventory = load(api('root@pam'));
  assert.deepEqual(inventory.clusters['lab']?.credentials, {
    kind: 'password',
    user: 'root@pam',
    password: { kind: 'file', path: join(inventory.dir, 'lab.password') },
  });
  assert.notEqual(inventory.digest, load(api('ops@ldap')).digest);
  const insecure = load(api('root@pam').replace('user:', 'tls: { insecure: true }, user:'));
  assert.match(insecure.warnings.join(), /a man in the middle can read the secret/);
});

test('keepApart groups are collected from all files', (t) => {
  const dir = folder(t, {
    'a.yaml': `${HEAD}keepApart: { dns: [a, b, a] }\ncontainers:\n${container('a', 101)}${container('b', 102)}`,
    'b.yaml': `cluster: home\nkeepApart: { db: [a, c] }\ncontainers:\n${container('c', 103)}`,
  });
  assert.deepEqual(loadInventory(dir).keepApart, { dns: ['a', 'b'], db: ['a', 'c'] });
});

test('the one-line form of a check or canary is equivalent to the mapping', (t) => {
  const pairs = [
    ['tcp:10.0.0.53:53', '{ tcp: "10.0.0.53:53" }'],
    ['tcp:[fd00::53]:53', '{ tcp: "[fd00::53]:53" }'],
    ['ping:10.0.0.53', '{ ping: 10.0.0.53 }'],
    ['http:http://10.0.0.80/', '{ http: "http://10.0.0.80/" }'],
    ['http://10.0.0.80/', '{ http: "http://10.0.0.80/" }'],
    ['https://10.0.0.80/', '{ http: "https://10.0.0.80/" }'],
    ['dns:10.0.0.53/example.org', '{ dns: { server: 10.0.0.53, name: example.org } }'],
    ['exec:hooks/check_dns', '{ exec: hooks/check_dns }'],
  ];
  const list = (which: 0 | 1): string => pairs.map((pair) => `      - ${pair[which] ?? ''}\n`).join('');
  const files = {
    'a.yaml': `${HEAD}canaries:\n${list(0)}containers:\n  short:\n    vmid: 101\n    checks:\n${list(0)}  long:\n    vmid: 102\n    checks:\n${list(1)}`,
    ...HOOKS,
  };
  const { clusters, guests } = loadInventory(folder(t, files));
  assert.equal(guests['long']?.checks.length, pairs.length);
  assert.deepEqual(guests['short']?.checks, guests['long']?.checks);
  assert.deepEqual(clusters['home']?.canaries, guests['long']?.checks);
});

test('three stand-alone nodes that each have a CT 101 get disjoint vmid pools on each other', (t) => {
  const names = ['a', 'b', 'c'];
  const files = names.map((name, index) => {
    const others = names.filter((candidate) => candidate !== name).map((one) => `${one}/n${one}`);
    const text = HEAD.replace('cluster: home', `cluster: ${name}`)
      .replace('10.0.0.11', `10.0.0.1${index}`)
      .replace('[pve2]', `[${others.join(', ')}]`);
    return [`${name}.yaml`, `${text}containers:\n${container(`web-${name}`, 101)}`] as const;
  });
  const { guests } = loadInventory(folder(t, Object.fromEntries(files)));
  for (const cluster of names) {
    const pools = Object.values(guests).flatMap(({ elsewhere }) => {
      const pool = elsewhere[cluster]?.vmids;
      return pool === undefined ? [] : [pool];
    });
    assert.deepEqual(
      pools.map((pool) => pool.length),
      [33, 33],
    );
    assert.equal(new Set(pools.flat()).size, 66, 'the pools overlap');
    assert.ok(!pools.flat().includes(101), 'vmid 101 is in use in that cluster');
  }
});

test('quoted numbers are read as numbers, with the same limits', (t) => {
  const text = `${HEAD}containers:\n${container('web', 101, '    priority: 5\n    backup: { keep: 3 }\n    failover: { vmids: [901, 902] }\n')}`;
  const quoted = text.replaceAll(/(?<=[ []) ?(\d+)(?=[\s,\]])/g, '"$1"');
  const digestOf = (yaml: string): string => loadInventory(folder(t, { 'a.yaml': yaml })).digest;
  assert.equal(digestOf(quoted), digestOf(text));
  assert.match(linesOf(t, quoted + container('db', 101)).join(), /vmid 101 is already used/);
  assert.match(linesOf(t, quoted.replace('"101"', '"99"')).join(), /at least 100/);
});

test('the keys of other programs name their equivalents', (t) => {
  for (const [yaml, expected] of [
    ['proxmox: { host: a }', /api\.endpoints/],
    ['backup: { storage: a }', /defaults\.backup/],
    ['monitoring: { interval: 1m }', /defaults\.interval/],
    ['failover: { auto: true }', /defaults\.failover/],
    ['containers: { a: { vmid: 101, threshold: 3 } }', /use failureThreshold/],
    ['containers: { a: { vmid: 101, backup: { retention_days: 3 } } }', /backup\.keep/],
    ['containers: { a: { vmid: 101, failover: { retries: 3 } } }', /failover\.maxAttempts/],
    ['containers: { a: { vmid: 101, checks: [{ ping: 10.0.0.1, retries: 3 }] } }', /use attempts/],
    ['containers: { a: { vmid: 101, checks: [icmp: 10.0.0.1] } }', /use ping/],
    ['guests: { a: { vmid: 101, type: vm } }', /remove it; ProxWarden detects whether/],
    ['limits: { type: vm }', /valid keys are/],
    ['canaries: [icmp: 10.0.0.1]', /use ping/],
    ['canaries: [icmp:10.0.0.1]', /ping/],
  ] as const)
    assert.match(linesOf(t, `${HEAD}${yaml}\n`).join(), expected);
});

test('a key at the wrong level gets its nearest valid places', (t) => {
  for (const [yaml, place] of [
    ['defaults: { auto: true }', 'defaults.failover.auto'],
    ['defaults: { failover: { failureThreshold: 2 } }', 'defaults.failureThreshold'],
    ['defaults: { failover: { beforeFailover: never } }', 'defaults.backup.beforeFailover'],
    ['guests: { a: { vmid: 101, restart: 0 } }', 'guests.a.failover.restart'],
    ['containers: { a: { vmid: 101, maxAge: 1h } }', 'containers.a.backup.maxAge'],
    ['guests: { a: { vmid: 101, checks: [{ ping: 10.0.0.1, priority: 1 }] } }', 'guests.a.priority'],
    ['defaults: { keepApart: { a: [b, c] } }', 'the top level of the file'],
    ['defaults: { vmid: 101 }', 'guests.NAME.vmid'],
    ['fence: [manual]', 'nodes.NAME.fence'],
    ['failoversPerRun: 1', 'limits.failoversPerRun'],
  ] as const)
    assert.equal(
      /is an unknown key {2}move it to ([^,]+)/.exec(linesOf(t, `cluster: home\n${yaml}\n`).join())?.[1],
      place,
      yaml,
    );
});

test('logging names its equivalent, and a canary takes no interval', (t) => {
  const lines = linesOf(
    t,
    `${HEAD}logging: { level: debug }\ncanaries: [{ ping: 10.0.0.1, interval: 5m }]\n`,
  ).join();
  assert.match(lines, /logging .*--log-level/);
  assert.match(lines, /interval {2}does not apply to a canary/);
});
