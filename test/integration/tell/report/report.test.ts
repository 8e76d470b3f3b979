/** Tests the report as a page, as Markdown and as metrics. `REPORT_DIR=DIR` writes them there. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before as first, test } from 'node:test';
import { buildReport } from '../../../../lib/features/report/tell/build-report.ts';
import { html } from '../../../../lib/features/report/tell/html.ts';
import { reportMarkdown } from '../../../../lib/features/report/tell/markdown.ts';
import type { Report } from '../../../../lib/features/report/tell/model.ts';
import { reportPage } from '../../../../lib/features/report/tell/page.ts';
import { monthPeriod } from '../../../../lib/features/report/tell/period.ts';
import { reportMetrics } from '../../../../lib/features/report/tell/prometheus.ts';
import { headline, stateOf } from '../../../../lib/features/report/tell/summary.ts';
import { reportText } from '../../../../lib/features/report/tell/text.ts';
import { emptyState } from '../../../../lib/model/state/empty-state.ts';
import { REPORT_DIR } from '../../../support/switches.ts';
import { sampleInput, sampleReport } from './sample.ts';

let report: Report;
first(async () => {
  report = await sampleReport();
  const dir = REPORT_DIR;
  if (dir === undefined) return;
  writeFileSync(join(dir, 'report.html'), reportPage(report));
  writeFileSync(join(dir, 'report.txt'), reportText(report, 80));
  writeFileSync(join(dir, 'report.md'), reportMarkdown(report));
  writeFileSync(join(dir, 'report.prom'), reportMetrics(report));
  writeFileSync(join(dir, 'report.json'), JSON.stringify(report, null, 2));
});

const MARKUP = /<(?:script|img|iframe|link|object|svg[^>]* on)/i;
/** The page's own tags. */
const OWN =
  /<link rel="icon" href="data:[^"]*" data-old="data:[^"]*" \/>|<script>\(\(\) => \{[^<]*<\/script>/g;

test('lists guests with problems first, with health, location, latency, availability, backup and prediction', () => {
  assert.deepEqual(
    report.containers.map((c) => c.container),
    ['git', 'web', 'dns', 'database', 'mail', 'photos', 'vpn'],
  );
  const of = (name: string) => report.containers.find((c) => c.container === name) ?? assert.fail(name);
  assert.deepEqual([of('web').verdict, of('web').latencyMs], ['unhealthy', null]);
  assert.deepEqual([of('database').current?.epoch, of('database').where], [1, 'pve2/1000102@1']);
  assert.deepEqual([of('mail').backup.kind, of('mail').backup.text], ['old', '1 d 16 h old, limit 1 d']);
  assert.equal(of('dns').backup.kind, 'fresh');
  assert.deepEqual(
    ['dns', 'git', 'vpn', 'photos'].map((name) => of(name).nodeDies?.outcome),
    ['automatic', 'blocked', 'by-hand', undefined],
  );
  const { days, averages } = of('vpn');
  assert.deepEqual(
    [days.length, days.filter((d) => d.figures === null).length, averages.week.runs],
    [30, 21, 7 * 1440],
  );
  const { history, hours } = of('vpn');
  assert.deepEqual([history.length, history.findIndex((share) => share !== null)], [90, 81]);
  assert.deepEqual([hours.availability.length, hours.latencyMs.length], [72, 72]);
  assert.deepEqual(of('web').hours.availability.slice(-2), [1, 58 / 60]);
  assert.ok(hours.latencyMs.every((ms) => ms !== null && ms > 20 && ms < 120));
  assert.ok((of('web').averages.week.p95Ms ?? 0) > (of('web').averages.week.p50Ms ?? 0));
  assert.deepEqual(
    new Set(report.findings.map((f) => f.id)),
    new Set(['fence-missing', 'check-fails', 'backup-old', 'notify-none']),
  );
  assert.equal(report.operations[0]?.status, 'running');
});

test('the text for a terminal fits its width, and has no markup', () => {
  const text = reportText(report, 80);
  assert.deepEqual(
    text.split('\n').filter((line) => line.length > 80),
    [],
  );
  assert.match(text, /^web is down$/m);
  assert.match(text, /^vpn +up +[\d.]+ % of 9 d /m);
  assert.doesNotMatch(text, /^[#|]|<br>/m);
});

test('predictions appear only in their folded section', () => {
  const [facts = '', predictions = ''] = reportPage({ ...report, findings: [] }).split(
    '<details class="section" id="audit">',
  );
  assert.doesNotMatch(facts, /would|if it fails/i);
  assert.equal(predictions.match(/pve1 fails/g)?.length, 1);
});

test('the headline counts the things to fix, and their list is open unless a guest is down', () => {
  const finding = {
    id: 'notify-none',
    level: 'warn',
    cluster: null,
    kind: 'runner',
    name: 'host',
    text: 'text',
    fix: null,
    commands: [],
  } as const;
  const down = { ...report, looked: true, findings: [finding] };
  const up = {
    ...down,
    containers: report.containers.filter(({ verdict, error }) => verdict === 'healthy' && error === null),
  };
  const isOpen = (shown: Report): boolean => /id="to-fix" open/.test(reportPage(shown));
  assert.match(reportPage(up), /<h1 .*, 1 thing to fix<\/h1>/);
  assert.deepEqual([up, down, { ...up, findings: [] }].map(isOpen), [true, false, false]);
});

test('the report of a month has only its days, outages and operations', async () => {
  const input = await sampleInput();
  const of = (month: string): Report => buildReport({ ...input, period: monthPeriod(month, input.now) });
  for (const [month, days, monitored, outages, operations] of [
    ['2026-08', 31, 7, [], 0],
    ['2026-09', 30, 30, [], 0],
    ['last', 31, 31, ['mail'], 0],
    ['2026-11', 30, 22, ['git', 'database'], 4],
  ] as const) {
    const made = of(month);
    const { history, uptime } = made.containers[0] ?? assert.fail(month);
    const failed = made.containers.flatMap((guest) => guest.outages.map(() => guest.container));
    assert.deepEqual(
      [history.length, uptime.seenMs / 86_400_000, failed, made.operations.length],
      [days, monitored, outages, operations],
    );
  }
  assert.match(reportText(of('last'), 80), /Availability in 2026-10:[^]*vpn +up +no data/);
  assert.equal(monthPeriod('last', Date.UTC(2027, 0, 1)).month, '2026-12');
  for (const month of ['', '11', '2026-13', '2026-11-01']) assert.throws(() => of(month), /not a month/);
  for (const month of ['2026-07', '2026-12']) assert.throws(() => of(month), /no statistics/);
});

test('the headline names an offline node', () => {
  const withOffline = (count: number) => ({
    ...report,
    nodes: report.nodes.map((node, i) => (i < count ? { ...node, state: 'offline' as const } : node)),
  });
  assert.doesNotMatch(headline(report), /offline/);
  assert.match(headline(withOffline(1)), /^pve1 offline, /);
  assert.match(headline(withOffline(4)), /^4 nodes offline, /);
});

test('the notices report a pause, stopped runs and unreadable files', async () => {
  const input = await sampleInput();
  const { state, now } = input;
  const said = buildReport({
    ...input,
    looked: null,
    problems: ['a journal can not be read'],
    state: {
      ...state,
      lastRunAt: now - 3_600_000,
      paused: { since: now, until: null, by: 'anna', reason: 'new switch' },
    },
  });
  assert.match(
    said.notices.join('\n'),
    /^paused by anna.*new switch[\s\S]*the last run was 1 h ago[\s\S]*a journal can not be read$/,
  );
  assert.deepEqual([said.stale, said.looked, said.findings, said.consequences], [true, false, [], []]);
  assert.ok(said.containers.every((c) => c.backup.kind === 'unknown' && c.nodeDies === null));
  for (const text of [reportPage(said), reportMarkdown(said), reportMetrics(said)])
    assert.doesNotMatch(text, /undefined|NaN/);
  assert.match(reportPage(said), /without polling/);
  assert.doesNotMatch(reportMetrics(said), /backup_usable|failover_outcome|findings/);
  const never = buildReport({
    ...input,
    days: [],
    operations: [],
    state: { ...emptyState() },
    looked: null,
    last: null,
  });
  assert.match(never.notices.join(), /has never run/);
  assert.match(reportPage(never), /no runs yet/);
});

test('the overall color is red for failures, amber for warnings, and gray if the state is unknown', () => {
  const { containers } = report;
  const well = { ...report, needs: [], containers: containers.filter((c) => c.container === 'dns') };
  const [dns] = well.containers;
  assert.ok(dns !== undefined);
  const maintenance = { ...dns, verdict: 'unhealthy' as const, maintenance: 'by anna' };
  const cases: readonly (readonly [Parameters<typeof stateOf>[0], string])[] = [
    [report, 'bad'],
    [well, 'ok'],
    [{ ...well, needs: [{ since: 0, container: null, title: 'nas is almost full', text: '' }] }, 'warn'],
    [{ ...well, containers: [{ ...dns, runsTwice: true, maintenance: 'by anna' }] }, 'bad'],
    [{ ...well, containers: [maintenance] }, 'ok'],
    [{ ...well, containers: [{ ...dns, verdict: 'unknown' }] }, 'warn'],
    [{ ...well, paused: { since: 0, until: null, by: 'anna', reason: '' } }, 'warn'],
    [{ ...well, nodes: well.nodes.map((node) => ({ ...node, state: 'offline' as const })) }, 'warn'],
    [{ ...well, stale: true }, 'warn'],
    [{ ...well, stale: true, looked: false }, 'mute'],
    [{ ...report, blind: true }, 'mute'],
  ];
  for (const [of, kind] of cases) assert.equal(stateOf(of), kind);
});

test('a report for one guest contains only that guest and its node', async () => {
  const { nodes, containers, operations } = buildReport({
    ...(await sampleInput()),
    only: new Set(['mail']),
  });
  assert.deepEqual(
    [nodes.map((n) => n.node), containers.map((c) => c.container), operations.map((op) => op.container)],
    [['pve4'], ['mail'], ['mail']],
  );
});

test('each node shows its power state, and what happens to its guests if it fails', () => {
  assert.equal(report.nodes.length, 7);
  const [pve1] = report.nodes;
  assert.deepEqual(
    [pve1?.state, pve1?.power?.power, pve1?.detail],
    ['online', 'on', 'if it fails: dns fails over automatically'],
  );
  assert.match(reportPage(report), /<strong>pve1<\/strong>/);
  assert.match(reportMarkdown(report), /\| pve1 \| online \| on \|/);
  assert.match(reportMetrics(report), /^proxwarden_node_online\{cluster="home",node="pve1"\} 1$/m);
});

test('untrusted text never becomes markup in HTML or Markdown', () => {
  const page = reportPage(report);
  assert.equal(page.match(OWN)?.length, 2);
  assert.doesNotMatch(page.replaceAll(OWN, ''), MARKUP);
  assert.ok(page.includes('&lt;script&gt;alert(&quot;x&quot;)&lt;/script&gt;'));
  assert.ok(!page.includes('\u202e') && !page.includes('\u001b'));
  // Every tag that needs it is closed.
  const open: string[] = [];
  for (const [, end, name = '', , empty] of page
    .replaceAll(OWN, '')
    .matchAll(/<(\/?)([a-z][a-z0-9]*)((?:\s[^<>]*?)?)(\/?)>/g)) {
    if (empty === '/' || name === 'meta') continue;
    if (end === '/') assert.equal(open.pop(), name);
    else open.push(name);
  }
  assert.deepEqual(open, []);
  const markdown = reportMarkdown(report);
  assert.doesNotMatch(markdown, MARKUP);
  assert.doesNotMatch(markdown, /(?<![\w&#;])@all/);
  const tables = markdown.split('\n\n').filter((block) => block.startsWith('|'));
  assert.equal(tables.length, 5);
  for (const table of tables) {
    const cells = table.split('\n').map((row) => row.split(/(?<!\\)\|/).length);
    assert.deepEqual(new Set(cells).size, 1, table);
  }
});

test('the html template escapes values that are not HTML', () => {
  assert.equal(
    html`<p title="${'"><b>'}">${[1, html`<i>${"'&"}</i>`, null]}</p>`.text,
    '<p title="&quot;&gt;&lt;b&gt;">1<i>&#39;&amp;</i></p>',
  );
});

const PROMTOOL = spawnSync('promtool', ['--version']).status === 0;
const skip = PROMTOOL ? false : 'there is no promtool here (apt install prometheus)';
const RULES = 'inventory/example/prometheus/rules.yml';

test('promtool accepts the metrics', { skip }, () => {
  const ran = spawnSync('promtool', ['check', 'metrics'], { input: reportMetrics(report), encoding: 'utf8' });
  assert.deepEqual([ran.status, ran.stdout, ran.stderr], [0, '', '']);
});

test('promtool accepts the rules', { skip }, () => {
  const ran = spawnSync('promtool', ['check', 'rules', RULES], { encoding: 'utf8' });
  assert.equal(ran.status, 0, ran.stderr);
});

test('every metric has one help text and one block, and the rules use only existing metrics', () => {
  const lines = reportMetrics(report).trimEnd().split('\n');
  const named = lines.flatMap((line) => /^# HELP (\S+) \S.*\.$/.exec(line)?.[1] ?? []);
  assert.equal(new Set(named).size, named.length);
  let current = '';
  for (const line of lines) {
    current = /^# HELP (\S+)/.exec(line)?.[1] ?? current;
    if (!line.startsWith('#'))
      assert.match(
        line,
        new RegExp(`^${current}(?:\\{[a-z]+="[^"]*"(?:,[a-z]+="[^"]*")*\\})? -?[0-9.e+-]+$`),
      );
  }
  const asked = readFileSync(RULES, 'utf8').match(/proxwarden_\w+/g) ?? [];
  assert.ok(asked.length > 8);
  for (const name of asked) assert.ok(named.includes(name), name);
});

test('a manually stopped guest stays stopped when its node fails', () => {
  const why = 'stopped by root@pam (qmstop)';
  const audit = report.audit.map((nodeAudit) => ({ ...nodeAudit, off: [{ container: 'desk', why }] }));
  const text = `desk is stopped, and would stay stopped if ${audit[0]?.node ?? ''} failed: ${why}.`;
  for (const shown of [
    { ...report, audit },
    { ...report, audit: audit.slice(0, 1).map((one) => ({ ...one, containers: [] })) },
  ]) {
    assert.ok(reportPage(shown).includes(text));
    assert.ok(reportMarkdown(shown).includes(text));
  }
});
