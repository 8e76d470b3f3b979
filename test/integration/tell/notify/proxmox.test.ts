/** Runs the real Perl programs against stand-ins for Proxmox's modules and for Postfix. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { systemRuntime } from '../../../../lib/cli/system-runtime.ts';
import { loadInventory } from '../../../../lib/inventory/load.ts';
import { severityOf } from '../../../../lib/tell/notify/channels/proxmox.ts';
import { reconcileAlerts } from '../../../../lib/tell/notify/ledger/reconcile-alerts.ts';
import { createNotifier } from '../../../../lib/tell/notify/notifier.ts';
import { openOutbox } from '../../../../lib/tell/notify/queue/outbox.ts';
import { folder } from '../../../support/inventory/folder.ts';
import { tempFolder } from '../../../support/observe/probe-helpers.ts';
import { about, NOW } from './about.ts';

const NOTIFY = String.raw`package PVE::Notify;
sub read_config { die "permission denied" if $ENV{LOG} eq 'die'; bless {} }
sub get_sendmail_endpoints { [{ name => 'mail-to-root' }] }
sub notify { die "a worker would deliver this" }
sub send {
  my ($config, $severity, $template, $data, $fields) = @_;
  open my $calls, '>>:utf8', "$ENV{PERL5LIB}/calls";
  print $calls "$severity $template $fields->{type} $fields->{hostname} $data->{title}\n";
  print STDERR $ENV{LOG};
} 1;`;
const MAILED = 'INFO: notified via target `mail-to-root`\n';
const PUSHED = 'INFO: notified via target `gotify`\n';
const REFUSED = 'ERROR: could not notify via target `hook`: connection refused\n';
const UNRENDERED = 'ERROR: could not notify via target `hook`: failed to render notification template\n';
const UNRENDERED_8_2 = "ERROR: could not notify via target `hook`: could not load template 'proxwarden'\n";
const UNKNOWN = "ERROR: could not notify via target 'hook', it does not exist\n";
const WITH_URL =
  'ERROR: could not notify via target `hook`: https://ntfy.example/template-x7: status code 403\n';
/** Not even root can write there. */
const READ_ONLY = '/proc/self';
const TITLE = 'wéb {{is}} `down` $0';

/** A node whose notification system logs `log`, and whose mail queue has a mail that arrived at `queuedAt`. */
function node(t: TestContext, log: string, queuedAt: number, maildrop?: string) {
  const dir = folder(t, {
    'a.yaml': 'notify: { to: [ proxmox: true ] }',
    'PVE/Notify.pm': NOTIFY,
    'PVE/Cluster.pm': 'package PVE::Cluster; sub cfs_update {} 1;',
    'PVE/INotify.pm': 'package PVE::INotify; sub nodename { "pve2" } 1;',
    calls: '',
  });
  const setQueue = (at: number): void =>
    writeFileSync(join(dir, 'postqueue'), `#!/bin/sh\necho '{"arrival_time": ${at / 1000}}'\n`, {
      mode: 0o755,
    });
  setQueue(queuedAt);
  let now = NOW;
  // Only the time limit of the mail takes 5 s.
  const clock = {
    now: () => now,
    sleep: (ms: number) => new Promise<void>((resolve) => void (ms < 5000 && resolve())),
  };
  const mails: string[] = [];
  const system = systemRuntime({});
  const notifier = createNotifier({
    targets: loadInventory(dir).notify.to,
    outbox: openOutbox(tempFolder(t), { clock }),
    runtime: {
      ...system,
      clock,
      exec: (request) =>
        system.exec({
          ...request,
          args: request.args.map((arg) => arg.replace('/var/spool/postfix/maildrop', maildrop ?? dir)),
          env: { PATH: dir, PERL5LIB: dir, LOG: log },
        }),
      mail: ({ to }) => Promise.resolve(void mails.push(...to)),
    },
  });
  notifier.add([about(TITLE, { urgency: 'urgent' })]);
  const flush = (): Promise<void> => notifier.flush().then(() => void (now += 300_000));
  return {
    notifier,
    mails,
    now: () => now,
    flush,
    setQueue,
    calls: () => readFileSync(join(dir, 'calls'), 'utf8'),
  };
}

for (const [name, log, queuedAt, isStuck, mails] of [
  ['one target accepts', REFUSED + MAILED + PUSHED, NOW, false, []],
  ['all targets fail', REFUSED, 0, true, []],
  ['only an older mail is queued', MAILED, NOW - 60_000, false, []],
  ['no matcher applies', '', 0, false, []],
  ['the templates are missing', UNRENDERED, 0, false, ['root@localhost']],
  ['version 8.2 lacks the templates', UNRENDERED_8_2, 0, false, ['root@localhost']],
  ['a matcher names an unknown target', UNKNOWN, 0, true, []],
  ['the only target is disabled', "INFO: skipping disabled target 'hook'\n", 0, true, []],
  ['the call breaks', 'die', 0, false, ['root@localhost']],
] as const)
  test(`an alert through Proxmox VE, when ${name}`, async (t) => {
    const pve = node(t, log, queuedAt);
    await pve.flush();
    assert.deepEqual([pve.notifier.hasStuckAlert(), pve.mails], [isStuck, mails]);
  });

test('a sandboxed service, in which sendmail would hang, mails root by SMTP', async (t) => {
  const pve = node(t, MAILED, 0, READ_ONLY);
  await pve.flush();
  assert.deepEqual([pve.calls(), pve.mails], ['', ['root@localhost']]);
});

test('an error of Proxmox VE reveals no URL of its targets', async (t) => {
  const pve = node(t, WITH_URL, 0);
  await pve.flush();
  assert.match(pve.notifier.failures().join(), /'hook': URL status code 403$/);
});

test('a slow Proxmox VE does not delay the next message to another target', async (t) => {
  const to =
    "[ proxmox: true, email: { server: 'smtp://mail.example', from: a@example.org, to: b@example.org } ]";
  const clock = { now: () => NOW, sleep: () => new Promise<void>(() => undefined) };
  const subjects: string[] = [];
  const notifier = createNotifier({
    targets: loadInventory(folder(t, { 'a.yaml': `notify: { to: ${to} }` })).notify.to,
    outbox: openOutbox(tempFolder(t), { clock }),
    runtime: {
      ...systemRuntime({}),
      clock,
      exec: () => new Promise(() => undefined),
      mail: ({ subject }) => Promise.resolve(void subjects.push(subject)),
    },
  });
  for (const title of ['first', 'second']) {
    notifier.add([about(title, { urgency: 'urgent' })]);
    void notifier.flush();
    await setImmediate();
  }
  assert.deepEqual(subjects, ['[ProxWarden] first', '[ProxWarden] second']);
});

test('a queued mail is undelivered until it leaves the queue, and is not sent again', async (t) => {
  const pve = node(t, MAILED, NOW);
  await pve.flush();
  await pve.flush();
  assert.equal(pve.notifier.hasStuckAlert(), true);
  pve.setQueue(0);
  await pve.flush();
  assert.deepEqual(pve.notifier.undelivered(), []);
  assert.equal(pve.calls(), `error proxwarden proxwarden pve2 [ProxWarden] ${TITLE}\n`);
});

test('a target that has failed beside a queued mail gets the message again, at growing intervals', async (t) => {
  const pve = node(t, MAILED + REFUSED, NOW);
  const sent: number[] = [];
  for (let attempt = 0; attempt <= 16; attempt += 1) {
    const before = pve.calls();
    if (attempt <= 8 || attempt === 16) pve.setQueue(pve.now());
    await pve.flush();
    if (pve.calls() !== before) sent.push(attempt);
    assert.match(pve.notifier.failures().join(), /connection refused; the mail .* is queued/);
  }
  assert.deepEqual(sent, [0, 1, 2, 3, 4, 5, 6, 7, 8, 16]);
});

for (const [severity, more] of [
  ['error', {}],
  ['warning', { isHarmless: true }],
] as const)
  test(`an all-clear has the severity of its alarm: ${severity}`, () => {
    const present = { now: NOW, repeatMs: null, unsettled: new Set<string>() };
    const alarm = reconcileAlerts({}, [{ key: 'sight', container: null, text: '', ...more }], present);
    const end = reconcileAlerts(alarm.ledger, [], present);
    assert.deepEqual([severityOf(alarm.notices), severityOf(end.notices)], [severity, severity]);
  });

test('the end of an outage and a request for action pass a matcher that hides information', () => {
  const events = [
    { about: { kind: 'up-again' } },
    { about: { kind: 'node-back' } },
    { next: 'act' },
    {},
  ] as const;
  assert.deepEqual(
    events.map((more) => severityOf([about('', { urgency: 'info', ...more })])),
    ['error', 'error', 'warning', 'info'],
  );
});
