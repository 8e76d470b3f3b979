/** Tests `doctor` as a process: its exit codes, its JSON, and that it changes nothing. */

import assert from 'node:assert/strict';
import { chmodSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import * as z from 'zod';
import { openInside } from '../support/e2e/in-process.ts';
import { told } from '../support/e2e/stage.ts';

const Report = z.object({
  counts: z.object({ fail: z.number(), warn: z.number(), note: z.number() }),
  findings: z.array(z.object({ id: z.string(), level: z.string(), name: z.string(), text: z.string() })),
  subjects: z.array(z.object({ kind: z.string(), name: z.string(), level: z.string() })),
  consequences: z.array(
    z.object({ container: z.string(), event: z.string(), outcome: z.string(), text: z.string() }),
  ),
});

test('doctor checks the example cluster, and reports an unsafe or rejected token', async (t) => {
  const stage = await openInside(t);
  const before = JSON.stringify(stage.lab.status().containers);

  const ran = await stage.run('doctor', '--json');
  const report = Report.parse(JSON.parse(ran.stdout));
  assert.deepEqual(
    report.findings
      // The location of temporary files depends on the machine.
      .filter((f) => f.level !== 'note' && f.id !== 'state-volatile')
      .map((f) => `${f.id} ${f.name}`),
    ['notify-none this machine'],
    told(ran),
  );
  const dies = report.consequences.filter((c) => c.event === 'node-dies');
  assert.deepEqual(
    dies.map((c) => `${c.container} ${c.outcome}`),
    ['dns automatic', 'web automatic', 'db automatic'],
  );
  assert.match(
    dies[0]?.text ?? '',
    /pve1 would be fenced, and the backup from 4 h( 1 min)? ago \(([\d-]+ )?\d\d:\d\d\) would be restored on pve2/,
  );
  // The certificates were really read.
  assert.equal(report.subjects.filter((s) => s.kind === 'endpoint' && s.level === 'ok').length, 3);

  const text = await stage.run('doctor', 'dns');
  assert.match(text.stdout, /container +dns/);
  assert.doesNotMatch(text.stdout, /\bweb\b/);

  const audit = await stage.run('audit', 'web', 'db');
  assert.equal(audit.code, 0, told(audit));
  assert.match(
    audit.stdout,
    /^If pve1 fails: web would recover automatically\n[^]*\nIf pve2 fails: db would recover automatically\n/,
  );

  const token = join(stage.dir, '.lab', 'token');
  chmodSync(token, 0o644);
  const open = await stage.run('doctor');
  chmodSync(token, 0o600);
  assert.equal(open.code, 1, told(open));
  assert.match(open.stdout, /FAIL {2}credential-unusable: [^]*is accessible to other users[^]*chmod 600/);

  writeFileSync(token, 'lab@pve!proxwarden=11111111-2222-3333-4444-555555555555\n');
  const refused = await stage.run('doctor');
  assert.equal(refused.code, 1, told(refused));
  assert.match(refused.stdout, /FAIL {2}token-refused: credential lab@pve!proxwarden/);

  const blind = await stage.run('audit');
  assert.equal(blind.code, 1, told(blind));
  assert.match(blind.stderr, /no cluster is reachable with quorum/);

  const none = await stage.run('doctor', 'nosuch');
  assert.equal(none.code, 2, told(none));

  assert.equal(JSON.stringify(stage.lab.status().containers), before);
  assert.equal(existsSync(join(stage.state, 'state.json')), false);
});
