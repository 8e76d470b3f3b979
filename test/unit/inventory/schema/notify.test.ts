import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadInventory } from '../../../../lib/inventory/load.ts';
import { secretLocations } from '../../../../lib/inventory/secret-locations.ts';
import { folder, linesIn, linesOf } from '../../../support/inventory/folder.ts';

const to = (...entries: string[]): string =>
  `notify:\n  to:\n${entries.map((entry) => `    - ${entry}\n`).join('')}`;

test('resolves the names, topics, paths and secrets of notification targets', (t) => {
  const dir = folder(t, {
    'a.yaml': `${to('ntfy: https://ntfy.sh/x', '{ exec: hooks/tell, name: log, when: [up, down] }')}  repeat: 1h\n`,
    'b.yaml': `${to('discord: file:discord.secret')}heartbeat: { url: "https://hc-ping.com/abc" }\n`,
    'hooks/tell': '#!/bin/sh\n',
  });
  const { notify, heartbeat } = loadInventory(dir);
  assert.equal(notify.repeatMs, 3_600_000);
  assert.deepEqual(
    notify.to.map(({ name, via, topics }) => [name, via, topics.length]),
    [
      ['ntfy', { kind: 'ntfy', url: { kind: 'url', url: 'https://ntfy.sh/x' } }, 7],
      ['log', { kind: 'exec', path: `${dir}/hooks/tell`, args: [], timeoutMs: 60_000 }, 2],
      ['discord', { kind: 'discord', url: { kind: 'file', path: `${dir}/discord.secret` } }, 7],
    ],
  );
  assert.deepEqual(heartbeat, { kind: 'url', url: 'https://hc-ping.com/abc' });
});

test('tls.ca works the same for every server, and is refused without TLS', (t) => {
  const tls = 'tls: { ca: own.pem }';
  const dir = folder(t, {
    'a.yaml': `${to(
      `{ email: { server: "smtp://mail", from: "a@b", to: "a@b", ${tls} } }`,
      `{ ntfy: { url: "https://h/x", ${tls} } }`,
      `{ gotify: { url: "https://h", token: env:T, ${tls} } }`,
      `{ telegram: { url: "https://h", token: env:T, chat: 1, ${tls} } }`,
      `{ webhook: { url: env:U, ${tls} } }`,
    )}heartbeat: { url: "https://h/", ${tls} }\n`,
    'own.pem': '-',
  });
  const { notify, heartbeat } = loadInventory(dir);
  const own = { kind: 'ca', path: `${dir}/own.pem` };
  assert.deepEqual(
    notify.to.map(({ via }) => ('tls' in via ? via.tls : null)),
    [own, own, own, own, own],
  );
  assert.deepEqual(heartbeat, { kind: 'url', url: 'https://h/', tls: own });
  assert.deepEqual(secretLocations({ ...loadInventory(dir) }).files, [`${dir}/own.pem`]);
  const said = linesOf(
    t,
    `${to(
      `{ email: { server: "smtp://mail", from: "a@b", to: "a@b", plaintext: true, ${tls} } }`,
      `{ ntfy: { url: "http://h/x", ${tls} } }`,
    )}heartbeat: { url: "http://h/", ${tls} }\n`,
  ).join('\n');
  assert.match(said, /email\.tls {2}cannot be combined with plaintext/);
  assert.match(said, /ntfy\.tls {2}requires an https URL/);
  assert.match(said, /heartbeat\.tls {2}requires an https URL/);
});

test('reports each problem of a notification target at its location', (t) => {
  const wrong = to(
    'slack: https://hooks.slack.com/services/T000/B000/abcdef',
    '{ ntfy: "https://ntfy.sh/x", gotify: { url: "https://g", token: env:T } }',
    'name: nobody',
    '{ email: { server: "smtp://mail", from: "a@b", to: "a@b", user: anna } }',
    '{ email: { server: "smtp://mail", from: "a@b", to: "a@b", user: anna, password: env:P, plaintext: true } }',
    '{ email: { server: "mail", from: anna, to: [] } }',
    '{ webhook: { url: "https://u:p@host/", headers: { "X Y": a, X: "a\\nb" } } }',
    '{ exec: /bin/sh }',
    '{ ntfy: ftp://x, when: [never] }',
  );
  const said = linesOf(t, wrong);
  for (const part of [
    '3:14  notify.to[0].slack  must be a reference to a secret, not a literal value',
    'notify.to[1]  has more than one target type',
    'notify.to[2]  has no target type',
    'notify.to[3].email.user  requires password',
    'notify.to[4].email.plaintext  would send the password unencrypted',
    'notify.to[5].email.server  is not an SMTP URL',
    'notify.to[5].email.from  is not an email address',
    'notify.to[6].webhook',
    'notify.to[8].ntfy',
    'notify.to[8].when[0]',
  ])
    assert.ok(
      said.some((line) => line.includes(part)),
      `${part} is not in\n${said.join('\n')}`,
    );
  assert.ok(!said.join('\n').includes('abcdef'), 'a possible secret was repeated');
});

test('refuses a program outside the directory, duplicate target names, and conflicting files', (t) => {
  const programs = linesOf(t, to('{ exec: /bin/sh, name: a }', '{ exec: hooks/missing, name: b }'));
  assert.match(programs[0] ?? '', /to\[0\]\.exec {2}is outside the inventory directory/);
  assert.match(programs[1] ?? '', /to\[1\]\.exec {2}does not exist/);
  const lines = linesIn(
    folder(t, {
      'a.yaml': `${to('ntfy: https://ntfy.sh/x')}  repeat: 1h\nheartbeat: { url: "https://a/" }\n`,
      'b.yaml': `${to('ntfy: https://ntfy.sh/y')}  repeat: 2h\nheartbeat: { url: "https://a/" }\n`,
    }),
  );
  assert.equal(lines.length, 3, lines.join('\n'));
  assert.match(lines.join('\n'), /has the same name \(ntfy\) as the target in .*a\.yaml:3/);
  assert.match(lines.join('\n'), /notify\.repeat {2}differs from/);
  assert.match(lines.join('\n'), /heartbeat {2}is already defined in .*a\.yaml/);
});
