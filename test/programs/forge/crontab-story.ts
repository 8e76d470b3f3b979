/** All four uses on one installation, as in docs/cron.md: a clone, a crontab and a runner of the same ordinary user. */

import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import { examplePorts } from '../../../lib/lab/control/example.ts';
import { openStage } from '../../support/e2e/stage.ts';
import { REPOSITORY, SERVER, startGitea } from './gitea.ts';
import { as, eventually } from './host.ts';
import { assertJob, inputsOf, registerRunner, type JobResult } from './runner.ts';

const [root, anna] = [as('root'), as('anna')];
const REMOTE = `${SERVER}/${REPOSITORY}.git`;
const STATE = '/srv/anna/homelab/state/state.json';

function blocksOf(page: string, language: string): string {
  const blocks = [...readFileSync(page, 'utf8').matchAll(/^```(\w+)\n(.*?)^```$/gms)];
  return blocks.map(([, kind, text]) => (kind === language ? text : '')).join('');
}

async function enter(directory: string, line: string): Promise<string> {
  return (await anna`sh -ec ${`cd ${directory}; ${line}`}`).stdout;
}

mkdirSync('/srv/root');
process.env['TMPDIR'] = '/srv/root';
for (const user of ['gitea', 'review', 'anna']) await root`useradd --user-group -m -d /srv/${user} ${user}`;
for (const dir of ['dist', '.github/workflows']) cpSync(dir, join('/srv/program', dir), { recursive: true });
symlinkSync('/srv/program/dist/proxwarden.js', '/usr/local/sbin/proxwarden');
const gitea = await startGitea();
// The lab ends with the namespaces.
const stage = await openStage({ after: () => undefined }, { speed: 20 });
const ports = examplePorts(stage.portBase);
const nodesOfWeb = (): string[] =>
  stage.lab.running().flatMap(({ hostname, node }) => (hostname === 'web' ? node : []));

// The README's inventory, with the token outside the repository, and without its target on the internet.
const files = {
  '.gitconfig': '[user]\nname = Anna\nemail = anna@example.invalid\n[credential]\nhelper = store\n',
  '.git-credentials': `${SERVER.replace('//', `//owner:${gitea.token}@`)}\n`,
  'home.token': readFileSync(join(stage.dir, '.lab/token')),
  'homelab/inventory/pve-root-ca.pem': readFileSync(join(stage.dir, '.lab/ca.pem')),
  'homelab/inventory/home.yaml': blocksOf('README.md', 'yaml')
    .replaceAll(/10\.0\.0\.1(\d):8006/g, (_, node: string) => `127.0.0.1:${ports.api[`pve${node}`]}`)
    .replace('10.0.0.53:53', `127.0.0.1:${ports.dns}`)
    .replace('/home/anna/.config', '/srv/anna')
    .replace(/^notify:.*\n/m, '')
    .replace('local-lvm', 'local'),
  // The nightly line would arrive at any point of the story.
  crontab: blocksOf('docs/cron.md', 'cron')
    .replace('PATH=', `MAILTO=""\nPATH=${dirname(process.execPath)}:`)
    .replace(/^\d.*\n/m, ''),
};
mkdirSync('/srv/anna/homelab/inventory', { recursive: true });
for (const [name, text] of Object.entries(files))
  writeFileSync(join('/srv/anna', name), text, { mode: 0o600 });
await root`chown -R anna: /srv/anna`;
await enter('.', 'mkdir -p .local/bin; ln -s /srv/program/dist/proxwarden.js .local/bin/proxwarden');
await enter(
  'homelab',
  `git init -b main; git remote add origin ${REMOTE}; proxwarden workflows inventory failover`,
);
await enter('homelab', 'git add .; git commit -m Protect; git push -u origin main');

// Single steps, and cron.
await enter('homelab', 'proxwarden check; proxwarden backup dns');
await root`crontab -u anna /srv/anna/crontab`;
await root`cron`;

// A merge reaches cron.
await eventually(
  'Gitea has processed the first push',
  async () => !z.object({ empty: z.boolean() }).parse(await gitea.api('GET', '')).empty,
);
const review = await registerRunner(gitea, 'review', ['ubuntu-latest']);
await enter('.', `git clone ${REMOTE} change`);
const web = `  web: { vmid: 102, nodes: [pve2], checks: [tcp:127.0.0.1:${ports.web}] }`;
await enter('change', `echo '${web}' >>inventory/home.yaml; git commit -am web; git push origin HEAD:web`);
await gitea.api('POST', '/pulls', { title: 'web', head: 'web', base: 'main' });
assertJob(await review(), true, /gains protection/);
await eventually(
  'it is merged',
  async () => (await gitea.send('POST', '/pulls/1/merge', { Do: 'merge' })).ok,
);
const Polled = z.object({ containers: z.object({ web: z.object({ countedAt: z.number() }) }) });
await eventually('cron polls web', () =>
  Promise.resolve(existsSync(STATE) && Polled.safeParse(JSON.parse(readFileSync(STATE, 'utf8'))).success),
);

// A pause stops the dispatch.
const runner = await registerRunner(gitea, 'anna', ['self-hosted', 'proxwarden']);
async function dispatch(more = {}): Promise<JobResult> {
  const inputs = { guests: 'web', mode: 'planned', reason: 'new disk', ...more };
  await gitea.api('POST', '/actions/workflows/failover.yml/dispatches', { ref: 'main', inputs });
  return runner();
}
const planned = inputsOf(await dispatch());
await enter('homelab', 'proxwarden pause --reason repair');
assertJob(await dispatch(planned), false, /paused/);
assert.deepEqual(nodesOfWeb(), ['pve1']);

// A dispatched move appears in the history.
await enter('homelab', 'proxwarden unpause');
assertJob(await dispatch(inputsOf(await dispatch())), true, /web is running on pve2/);
assert.deepEqual(nodesOfWeb(), ['pve2']);
const history = z
  .array(z.object({ kind: z.string(), status: z.string(), requestedBy: z.unknown().optional() }))
  .parse(JSON.parse(await enter('homelab', 'proxwarden history web --json')));
assert.deepEqual(
  history.filter(({ kind }) => kind === 'failover'),
  [{ kind: 'failover', status: 'done', requestedBy: { actor: 'owner', reason: 'new disk' } }],
);
assert.ok(!existsSync('/var/lib/proxwarden'));
assert.deepEqual(stage.lab.violations, []);
process.exit(0);
