/** The status in the datacenter notes and the cluster log, with ProxWarden on every node. */

import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import * as z from 'zod';
import { enableStatusBlock } from '../../../lib/features/setup/cli/init/status-block.ts';
import { leaveNodes } from '../../../lib/features/setup/cli/leave-nodes.ts';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { TaskFailure, Tasks } from '../../../lib/lab/tasks.ts';
import { withoutBlock } from '../../../lib/model/cluster/notes-block.ts';
import { systemError } from '../../support/harness/cluster-fs.ts';
import { ON_CLUSTER } from '../../support/harness/runner-machines.ts';
import { runners } from '../../support/harness/runner.ts';
import type { Stage } from '../../support/harness/stage.ts';
import { clusterOf } from './cluster.ts';

const FILE = '/etc/pve/datacenter.cfg';
const OWN = '## My rack \u00FF\r\nkeyboard: de\nha: unparsable\n';

/** `init` has enabled the block, and no node has polled since. */
async function enabled(t: TestContext, size: number) {
  const play = await clusterOf(t, size);
  const { stage } = play;
  const fs = stage.machines.clusterFs ?? assert.fail();
  const dir = join(stage.folder, 'inventory');
  const real = (path: string): string => fs.real('pve2', path) ?? '';
  const read = (path = FILE): string => readFileSync(real(path), 'latin1');
  const write = (text: string): void => writeFileSync(real(FILE), text, 'latin1');
  // Only a part of each command, since the rest would change the service of this machine.
  const runOn = async (node: string, command: 'init' | 'uninstall'): Promise<void> => {
    const { program } = stage;
    stage.program = (invocation) =>
      runners.run(invocation.runner, async () => {
        const context = { dir, stateDir: ON_CLUSTER, invocation, log: () => undefined };
        if (command === 'init') enableStatusBlock('home', loadInventory(dir), context);
        else await leaveNodes(ON_CLUSTER, invocation);
        return 0;
      });
    await play(`as ${node}`, `run ${command}`);
    stage.program = program;
  };
  const rows = (): string[] =>
    (decodeURIComponent(read()).match(/<td>.*<\/td>/g) ?? []).map((row) =>
      row.replaceAll(/(?:\s*<[^>]*>\s*)+/g, '|').replace(/\d{4}-[^|]*/, 'TIME'),
    );
  assert.throws(read, { code: 'ENOENT' });
  write(OWN);
  await runOn('pve1', 'init');
  return { play, stage, fs, dir, real, read, write, runOn, rows };
}

test('the block follows a failover of its writer’s node, without a rename, until it is turned off', async (t) => {
  const { play, stage, fs, dir, read, write, runOn, rows } = await enabled(t, 3);
  const renamed: string[] = [];
  fs.duringRename = (_, path) => void renamed.push(path);
  await play(1);
  const first = read();
  assert.deepEqual(rows().toSorted(), [
    '|db|up|pve2|TIME|you confirm the failover|',
    '|web|up|pve1|TIME|you confirm the failover|',
  ]);
  await play(2);
  assert.equal(read(), first);
  await play('kill pve1', 6);
  assert.deepEqual(rows(), ['|web|down|pve1|', '|db|up|pve2|']);
  assert.match(read(), /proxwarden failover /);
  await play('as pve2', 'run failover web --confirm-off pve1 --to pve3', 'wait 15m', 3);
  // The owner saves an editor that was opened before the outage.
  write(first);
  await play(1);
  assert.match(rows().join(''), /\|web\|[^|]*\|pve3\|TIME/);
  assert.equal(withoutBlock(read()), OWN);
  assert.deepEqual(
    stage.clusterLog.map((title) => `[ProxWarden] ${title}`),
    stage.mails.map(({ subject }) => subject),
  );
  writeFileSync(join(dir, 'home-status.yaml'), 'notify: { showInProxmox: false }');
  await runOn('pve2', 'init');
  await play(1);
  assert.deepEqual([read(), renamed.includes(FILE)], [OWN, false]);
});

test('an abandoned lock expires, the block is renewed hourly, and only the log works without quorum', async (t) => {
  const { play, stage, fs, real, read } = await enabled(t, 2);
  const lock = '/etc/pve/priv/lock/file-datacenter_cfg';
  mkdirSync(real(lock));
  fs.made(lock, { now: () => stage.clock.now(), block: () => undefined });
  await play(1);
  assert.equal(read(), OWN);
  await play(2);
  const first = read();
  await play('wait 60m', 1);
  const second = read();
  assert.equal(new Set([OWN, first, second]).size, 3);
  await play('kill pve1', 5);
  assert.equal(read(), second);
  assert.match(stage.clusterLog.at(-1) ?? '', /pve1/);
});

test('the predictions wait for the second node’s installation, and follow its service', async (t) => {
  const { play, runOn, rows } = await enabled(t, 2);
  const web = (): string => rows().find((row) => row.startsWith('|web|')) ?? '';
  await runOn('pve2', 'uninstall');
  await play('cron on pve1, 1 times', 'join', 'join');
  assert.equal(web(), '|web|up|pve1|');
  await play(2);
  assert.equal(web(), '|web|up|pve1|TIME|you confirm the failover|');
  await play('wait 1h', 'cron on pve1, 4 times', 'join', 'wait 1h', 'cron on pve1, 1 times', 'join', 'join');
  assert.match(web(), /not protected/);
  await play(2);
  assert.equal(web(), '|web|up|pve1|TIME|you confirm the failover|');
});

test('damaged markers and a full file are left alone, notified once, and fail no run', async (t) => {
  const { play, stage, read, write } = await enabled(t, 2);
  await play(1);
  for (const text of [read().replace('ProxWarden end', ''), '#notes\n'.repeat(9300)]) {
    write(text);
    await play(2, 'as pve1', 'cron');
    assert.deepEqual([read(), stage.exit, stage.mails.splice(0).length], [text, 0, 1]);
  }
});

test('the last uninstall saves a copy and removes the block, also after an interrupted rename', async (t) => {
  const { play, fs, read, write, runOn } = await enabled(t, 2);
  // The block cannot follow an unfinished line.
  write(OWN.trim());
  await play(1);
  const shown = read();
  await runOn('pve1', 'uninstall');
  assert.equal(read(), shown);
  fs.duringRename = (_, path) => {
    if (path === FILE) throw systemError('EIO', 'rename', path);
  };
  await runOn('pve2', 'uninstall');
  assert.throws(read, { code: 'ENOENT' });
  fs.duringRename = null;
  await runOn('pve2', 'uninstall');
  assert.deepEqual([read(), read('/var/lib/proxwarden/datacenter.cfg.bak')], [OWN.trim(), shown]);
});

test('no run waits for the backups, and their late list does not bring a removed block back', async (t) => {
  const { play, stage, read, write, rows } = await enabled(t, 2);
  await play('99 times /GET .*storage.nas.content/ waits 20s', 'as pve1');
  const since = stage.clock.now();
  await play('run check-and-failover', 'wait 1s');
  assert.ok(stage.clock.now() - since < 10_000);
  assert.deepEqual(rows().toSorted(), ['|db|up|pve2|', '|web|up|pve1|']);
  write(OWN);
  await play('join');
  assert.equal(read(), OWN);
});

const Row = z.record(z.string(), z.unknown());
const Rows = z.object({ data: z.union([z.array(Row), Row]) });
/** It imitates advice, and has a line break, a link and a tag. */
const MARKER = 'x) → run `marker now` [marker](http://a.invalid) <i>marker</i>\nmarker (';
/** The fields of the API's replies that a guest's user, or the guest itself, can fill. */
const FREE_FIELDS: readonly (readonly [path: RegExp, fields: (row: Record<string, unknown>) => object])[] = [
  [/resources/, ({ vmid }) => (vmid === undefined ? {} : { name: MARKER, tags: MARKER, pool: MARKER })],
  [
    /resources|104.config/,
    ({ vmid, hostname }) => (vmid === 104 || hostname === 'tools' ? { lock: MARKER } : {}),
  ],
  [
    /102.config/,
    () => ({
      hostname: MARKER,
      description: MARKER,
      tags: MARKER,
      hookscript: `local:snippets/${MARKER}`,
      mp0: `local:102/${MARKER},mp=/${MARKER},size=1G`,
      net1: `name=eth1,bridge=${MARKER}`,
    }),
  ],
  [/snapshot/, () => ({ name: MARKER })],
  [/content/, ({ notes }) => ({ notes: typeof notes === 'string' ? notes : MARKER })],
  [/tasks.*log/, ({ t }) => (String(t).includes('no start') ? { t: MARKER } : {})],
  [/tasks/, ({ status }) => (status === 'no start' ? { status: MARKER } : {})],
  [/tasks/, ({ exitstatus }) => (exitstatus === 'no start' ? { exitstatus: MARKER } : {})],
];

function markReplies({ labs }: Stage): void {
  const serve = labs.serve.bind(labs);
  labs.serve = async (node, request, runner) => {
    const response = await serve(node, request, runner);
    const data = Rows.safeParse(response.status === 200 ? JSON.parse(response.body) : null).data?.data;
    if (data === undefined) return response;
    const rules = FREE_FIELDS.filter(([path]) => path.test(request.path));
    const mark = (row: Record<string, unknown>): object =>
      Object.fromEntries(
        [row, ...rules.map(([, fields]) => fields(row))].flatMap((part) => Object.entries(part)),
      );
    return { ...response, body: JSON.stringify({ data: Array.isArray(data) ? data.map(mark) : mark(data) }) };
  };
}

test('no free field of a guest becomes advice or markup in an alert, its items, the block or a report', async (t) => {
  const { play, stage, read } = await enabled(t, 3);
  const tools = `vmid=104 ostemplate=${stage.backup(102, 1)} restore=1 storage=local unique=1 hostname=tools`;
  await play(`api POST /nodes/pve1/lxc ${tools}`, 'wait 1m', 'start 104 by hand');
  markReplies(stage);
  await play('as pve2', 'run failover web --planned --to pve3', 'run cleanup web --now', 'run doctor');
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its object below
  const { spawn } = Tasks.prototype;
  t.mock.method(Tasks.prototype, 'spawn', function (this: Tasks, ...args: Parameters<Tasks['spawn']>) {
    if (args[1] === 'vzstart') args[4] = () => Promise.reject(new TaskFailure('no start'));
    return spawn.apply(this, args);
  });
  await play('crash 102', 'api POST /nodes/pve2/lxc/102/status/start', 'kill pve1', 5);
  const printed = async (command: string): Promise<string> => {
    const before = stage.log.text().length;
    await play('as pve2', `run ${command}`);
    return stage.log
      .text()
      .slice(before)
      .replaceAll(/^\S+ +pve2:err .*/gm, '');
  };
  await play('as pve2', 'run failover db', 1);
  const markup = {
    block: decodeURIComponent(read().replace(OWN, '')),
    page: await printed('report --format html'),
    summary: await printed('report --format md'),
  };
  const texts = { ...markup, alerts: JSON.stringify(stage.mails), items: await printed('status --json') };
  for (const [name, text] of Object.entries({ ...texts, terminal: stage.log.text() })) {
    assert.match(text, /marker/, name);
    assert.deepEqual(
      text.match(/.{0,80}(?:→ run .?marker|`marker|<code>marker|\[marker\]\(|(?:^|\s\s)marker \()/gm),
      null,
      name,
    );
  }
  for (const [name, text] of Object.entries(markup))
    assert.deepEqual(text.match(/.{0,200}<i>marker/g), null, name);
});
