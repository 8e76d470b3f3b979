/** Follows docs/workflows.md from an empty repository, with the inventory that `init` writes. SHOW=1 prints the jobs. */

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import * as z from 'zod';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { containers, network } from '../../e2e/init-stage.ts';
import { password } from '../../secrets.ts';
import { openStage } from '../../support/e2e/stage.ts';
import { SHOW } from '../../support/switches.ts';
import { REPOSITORY, SERVER, SSH_URL, startGitea } from './gitea.ts';
import { as, eventually } from './host.ts';
import { assertJob, inputsOf, registerRunner, type JobResult } from './runner.ts';

const CLONE = '/etc/proxwarden/inventory';
/** The owner's working copy. */
const WORK = '/srv/root/work';
const REMOTE = `${SERVER}/${REPOSITORY}.git`;
const [HOLD, HELD] = ['/srv/hold', '/srv/proxwarden/held'];
const $ = as('root');

function chapter(title: string): void {
  console.log(`${Math.round(process.uptime())} s: ${title}`);
}

function fromManual(pattern: RegExp): string {
  return (
    pattern.exec(readFileSync('docs/workflows.md', 'utf8'))?.[1] ??
    assert.fail(`workflows.md lacks ${pattern}`)
  );
}

chapter('a cluster, a forge and an installed program');
mkdirSync('/srv/root');
process.env['TMPDIR'] = '/srv/root';
for (const user of ['gitea', 'review', 'proxwarden'])
  await $`useradd --system --user-group -m -d /srv/${user} ${user}`;
for (const dir of ['dist', '.github/workflows']) cpSync(dir, join('/srv/program', dir), { recursive: true });
symlinkSync('/srv/program/dist/proxwarden.js', '/usr/local/sbin/proxwarden');
writeFileSync('/usr/local/sbin/logger', '#!/bin/sh\ncat >>"/srv/$LOGNAME/cron.log"\n', { mode: 0o755 });
const gitea = await startGitea();
const rootPassword = password('root');
const at = network();
// Like everything else here, the lab ends with the namespaces.
const stage = await openStage(
  { after: () => undefined },
  {
    speed: 20,
    world: (example) => ({
      ...example,
      nodes: example.nodes.map((node, index) => ({ ...node, ip: at(200 + index) })),
      containers: containers(at)
        .slice(0, 2)
        .map((guest) => ({ ...guest, node: 'pve1' })),
      backups: (example.backups ?? []).filter(({ vmid }) => vmid <= 102),
      tokens: [],
      pools: [],
      users: [{ id: 'root@pam', password: rootPassword, privileges: { '/': ['*'] } }],
    }),
  },
);
const runningOn = (node: string): number => stage.lab.running().filter((copy) => copy.node === node).length;

chapter('init, and init --git with deploy keys');
writeFileSync('/srv/root/.gitconfig', '[user]\nname = Owner\nemail = owner@example.invalid\n');
writeFileSync('/srv/root/password', rootPassword, { mode: 0o600 });
writeFileSync('/srv/root/credentials', `${SERVER.replace('//', `//owner:${gitea.token}@`)}\n`, {
  mode: 0o600,
});
await $`git config --system credential.helper 'store --file /srv/root/credentials'`;
const endpoints = [6, 16, 26].map((offset) => `https://127.0.0.1:${stage.portBase + offset}`);
const pin = new X509Certificate(readFileSync(join(stage.dir, '.lab', 'ca.pem'))).fingerprint256;
await $`proxwarden init --endpoint ${endpoints} --fingerprint ${pin} --password-file password --yes`;
await $`cron`;
const recipe = fromManual(/```sh\napt install git\n([^`]*)```/).replace('INVENTORY_URL', SSH_URL);
const { stderr: shown } = await $`sh -ec ${recipe}`.nothrow();
const keys = [...shown.matchAll(/(read-only|write access):\s+(ssh-.*)/g)];
assert.equal(keys.length, 2, shown);
for (const [, title, key] of keys)
  await gitea.api('POST', '/keys', { title, key, read_only: title === 'read-only' });
// This waits for the service's first poll.
const installed = $`sh -ec ${recipe}`;
await Promise.race([
  installed,
  eventually('sync is scheduled', () => Promise.resolve(existsSync('/etc/cron.d/proxwarden-sync'))),
]);
assert.match((await $`git -C ${CLONE} push origin HEAD:other`.nothrow()).stderr, /not authorized to write/);
assert.ok(!existsSync('/etc/proxwarden/deploy-key-first-push'));
// Gitea processes a push in the background, and refuses pull requests while it takes the repository for empty.
await eventually(
  'Gitea has processed the first push',
  async () => !z.object({ empty: z.boolean() }).parse(await gitea.api('GET', '')).empty,
);
const review = await registerRunner(gitea, 'review', ['ubuntu-latest']);
const privileged = await registerRunner(gitea, 'proxwarden', ['self-hosted', 'proxwarden', 'pve2']);
await gitea.api('POST', '/actions/variables/PROXWARDEN', { value: 'on' });
await gitea.api('POST', '/branch_protections', {
  rule_name: 'main',
  enable_status_check: true,
  status_check_contexts: [fromManual(/require the check `(.*?)` on Gitea/)],
});
await $`git clone ${REMOTE} ${WORK}`;

async function commit(key: string, value: unknown): Promise<void> {
  const file = join(WORK, 'home.yaml');
  const document = parseDocument(readFileSync(file, 'utf8'));
  document.setIn(key.split('.'), value);
  writeFileSync(file, String(document));
  await $`git -C ${WORK} commit -am 'Change the inventory'`;
}
async function propose(head: string): Promise<void> {
  await $`git -C ${WORK} push origin HEAD:refs/heads/${head}`;
  await gitea.api('POST', '/pulls', { title: head, head, base: 'main' });
}
async function commentsOn(pull: number): Promise<string[]> {
  const comments = z
    .array(z.object({ body: z.string() }))
    .parse(await gitea.api('GET', `/issues/${pull}/comments`));
  return comments.map(({ body }) => body);
}
const merge = (pull: number): Promise<Response> =>
  gitea.send('POST', `/pulls/${pull}/merge`, { Do: 'merge' });

chapter('a good pull request is reviewed as a whole, and merged');
// With these, a job can be held during its first guest, while the second is queued.
writeFileSync(join(WORK, 'hold.sh'), `#!/bin/sh\nwhile [ -e ${HOLD} ]; do touch ${HELD}; sleep 0.2; done\n`, {
  mode: 0o755,
});
await $`git -C ${WORK} add hold.sh`;
await commit('guests.web.hooks', { before: [{ path: 'hold.sh', timeout: '5m' }] });
await commit('limits', { restoresPerNode: 1 });
await commit('guests.web.priority', 7);
await commit('guests.db.priority', 8);
await propose('good');
assertJob(await review(), true, /Protection changes/);
const { stdall: installation } = await installed;
if (SHOW) console.log(shown, installation);
assertJob(await privileged(), true, /ci audit/);
const [changes = '', audit = ''] = await commentsOn(1);
for (const priority of [/priority.*7/, /priority.*8/]) assert.match(changes, priority);
assert.match(audit, /^<!-- proxwarden-audit -->/);
const { digest } = loadInventory(WORK, { env: {} });
await eventually('the pull request is merged', async () => (await merge(1)).ok);
const mergedAt = Date.now();
const activeAt = eventually('the service polls with the merged inventory', () =>
  Promise.resolve(
    readFileSync('/var/lib/proxwarden/state/observation.json', 'utf8').includes(digest) && Date.now(),
  ),
);

chapter('a bad pull request is rejected');
await commit('guests.web.vmid', -1);
await propose('bad');
assertJob(await review(), false, /The inventory is not valid/);
assertJob(await privileged(), false, /The audit failed/);
assert.match(await (await merge(2)).text(), /status checks/);

chapter('the comment is updated, and shows warnings');
await commit('guests.web.vmid', 101);
await commit('api.tls', { insecure: true });
await $`git -C ${WORK} push origin HEAD:bad`;
assertJob(await review(), true, /Protection changes/);
assertJob(await privileged(), true, /ci audit/);
const updated = await commentsOn(2);
assert.equal(updated.length, 2);
assert.match(updated[0] ?? '', /warning: .*the certificate is not verified/);

async function dispatch(
  name: string,
  inputs: object,
  { ref = 'main', runner = privileged } = {},
): Promise<JobResult> {
  await gitea.api('POST', `/actions/workflows/${name}.yml/dispatches`, { ref, inputs });
  return runner();
}

chapter('a dispatch needs the default branch and the account of the service');
const request = { node: 'pve1', reason: 'the power supply has failed' };
assertJob(await dispatch('failover', request, { ref: 'bad' }), false, /not on the default branch/);
const runner = await registerRunner(gitea, 'review', ['self-hosted', 'proxwarden']);
assertJob(await dispatch('failover', request, { runner }), false, /account cannot use the state/);

const delayMs = (await activeAt) - mergedAt;
chapter(`the merge was active after ${Math.round(delayMs / 1000)} s`);
assert.ok(delayMs < 120_000);

chapter('a dispatch recovers a failed node');
await stage.nodeDies('pve1');
const confirmed = { ...request, ...inputsOf(await dispatch('failover', { ...request, runner: 'pve2' })) };
assert.match(JSON.stringify(await gitea.api('GET', '/actions/jobs')), /"labels":\[[^\]]*"pve2"/);
assertJob(await dispatch('failover', { ...confirmed, confirm: 'pve1' }), false, /requires the confirmation/);
assert.deepEqual(stage.running(), []);
assertJob(await dispatch('failover', confirmed), true, /owner confirmed that pve1 is powered off/);
assert.deepEqual(stage.running(), ['db', 'web.example.org']);
assertJob(await dispatch('failover', confirmed), false, /has already been executed/);
const history = z
  .array(z.object({ kind: z.string(), requestedBy: z.unknown().optional() }))
  .parse(await $`proxwarden history --json`.json());
const requester = { actor: 'owner', reason: request.reason };
assert.deepEqual(
  history.filter(({ kind }) => kind === 'failover').map(({ requestedBy }) => requestedBy),
  [requester, requester],
);

chapter('drift proposes the new home nodes, and closes only that after the failback');
assertJob(await dispatch('drift', {}), true, /its home node is pve1/);
assert.match(
  await (await gitea.send('GET', '/raw/home.yaml?ref=proxwarden/drift')).text(),
  /^ +home: pve[23]$/m,
);
// Gitea 1.25 lets a job open only an issue, whose link the owner follows.
const opened = await gitea.send('POST', '/pulls', { title: 'drift', head: 'proxwarden/drift', base: 'main' });
if (opened.ok) assertJob(await privileged(), true, /ci audit/);
const openTitles = async (): Promise<string[]> =>
  z
    .array(z.object({ title: z.string() }))
    .parse(await gitea.api('GET', '/issues?state=open'))
    .map(({ title }) => title);
assert.ok((await openTitles()).includes('Guests are not on their home nodes'));
assert.equal((await $`git -C ${CLONE} status --porcelain`).stdout, '');
await stage.nodeReturns('pve1');
await as('proxwarden')`proxwarden reconcile`.nothrow();
const back = { guests: 'web, db', reason: 'repaired' };
const planned = { ...back, ...inputsOf(await dispatch('failback', back)) };
assertJob(
  await dispatch('failback', { ...planned, mode: 'keep-original' }),
  false,
  /its mode is original-vmid/,
);

chapter('a second dispatch cancels the failback, which finishes only its first guest');
writeFileSync(HOLD, '');
const cancelled = dispatch('failback', planned);
await eventually('web is being moved', () => Promise.resolve(existsSync(HELD)));
const next = (): Promise<JobResult> => cancelled.then(privileged);
assertJob(await dispatch('failback', planned, { runner: next }), false, /web: failback not finished \(owner/);
assertJob(await cancelled, false, /db: queued/);
rmSync(HOLD);
await eventually(
  'its command has ended',
  async () => !(await $`pgrep -f ${'proxwarden.* failback'}`.nothrow()).ok,
);
assert.equal(runningOn('pve1'), 1);
const rest = await dispatch('failback', back);
assertJob(rest, true, /web: failback done, .* CT 101 on pve1/);
assertJob(
  await dispatch('failback', { ...back, ...inputsOf(rest) }),
  true,
  /db is running on pve1 as CT 102/,
);
assert.equal(runningOn('pve1'), 2);
for (let run = 0; run < 2; run += 1) assertJob(await dispatch('drift', {}), true, /no drift/);
assert.deepEqual(await openTitles(), ['bad']);
assert.deepEqual(stage.lab.violations, []);
chapter('done');
process.exit(0);
