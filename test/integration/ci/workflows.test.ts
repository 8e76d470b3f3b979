/**
 * Runs the workflows as GitHub would, for an inventory in a separate repository with ProxWarden as an installed
 * package. The steps run against the lab, a bare repository and a fake GitHub API on loopback. 2a219fd0/ has the files
 * that users have copied from that release. For a runner beside the service, see test/programs/forge.test.ts.
 */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { createLinter } from 'actionlint';
import { tokenSecret } from '../../secrets.ts';
import { openInside } from '../../support/e2e/in-process.ts';
import { assertRefused, proxwarden } from '../../support/e2e/stage.ts';
import { fakeGitHub } from './github.ts';
import { readWorkflow, runWorkflow, type JobRan, type Situation } from './workflow.ts';

const FOLDER = join('.github', 'workflows');
const NAMES = readdirSync(FOLDER).map((name) => name.replace(/\.yml$/, ''));

test('the workflows are valid, pinned by SHA, and have only the permissions that they need', async () => {
  const lint = await createLinter();
  assert.deepEqual(NAMES.toSorted(), [
    'audit',
    'check-and-failover',
    'ci',
    'drift',
    'failback',
    'failover',
    'inventory',
    'release',
  ]);
  for (const name of NAMES) {
    const text = readFileSync(join(FOLDER, `${name}.yml`), 'utf8');
    // This build is older than the context `vars` and the newer machines.
    const found = lint(text, `${name}.yml`).filter(
      ({ kind, message }) => kind !== 'runner-label' && !message.startsWith('undefined variable "vars"'),
    );
    assert.deepEqual(found, []);
    for (const [, use] of text.matchAll(/uses: (.*)/g))
      assert.match(use ?? '', /^[\w-]+\/[\w-]+@[0-9a-f]{40} # v\d+\.\d+\.\d+$/);
    assert.deepEqual(text.match(/secrets\.\w+/g), name === 'release' ? ['secrets.APT_SIGNING_KEY'] : null);
    if (name !== 'audit') assert.doesNotMatch(text, /pull_request_target/);
    // A job that reaches the cluster runs the installed program and nothing else.
    if (text.includes('self-hosted'))
      assert.deepEqual(
        readWorkflow(name).jobs[name]?.steps.map(({ run }) => run),
        [`proxwarden ci ${name}`],
      );
    const { permissions } = readWorkflow(name);
    const writes = Object.keys(permissions).filter((key) => permissions[key] === 'write');
    const needed: Record<string, string[]> = {
      audit: ['pull-requests'],
      inventory: ['pull-requests'],
      drift: ['contents', 'pull-requests', 'issues'],
      release: ['contents'],
    };
    assert.deepEqual(writes, needed[name] ?? [], name);
  }
  // In a concurrency group, the next job cancels one that waits, so a failover is in none.
  assert.equal(readWorkflow('failover').concurrency, undefined);
  for (const name of ['check-and-failover', 'drift'])
    assert.equal(readWorkflow(name).concurrency?.['cancel-in-progress'], false);
});

const git = (cwd: string, ...words: string[]): string =>
  execFileSync('git', ['-c', 'user.name=me', '-c', 'user.email=me@example.org', ...words], {
    cwd,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'pipe'],
  }).trim();

test('the workflows run in a separate inventory repository, with the installed package', async (t) => {
  const stage = await openInside(t, { speed: 20 });
  const [bare, work] = [join(stage.folder, 'me', 'inventory.git'), join(stage.folder, 'work')];
  const state = join(stage.folder, 'ci-state');
  const token = tokenSecret();
  const github = await fakeGitHub(t, token);
  const file = join(work, 'inventory', 'home.yaml');

  // The package, installed without a network: it has no dependency.
  execFileSync('npm', ['pack', '--ignore-scripts', '--silent', '--pack-destination', stage.folder], {
    stdio: 'ignore',
  });
  const [tarball = ''] = readdirSync(stage.folder).filter((name) => name.endsWith('.tgz'));
  git(stage.folder, 'init', '--quiet', '--bare', '--initial-branch=main', bare);
  git(stage.folder, 'clone', '--quiet', bare, work);
  cpSync(join(stage.folder, tarball), join(work, 'proxwarden.tgz'));
  writeFileSync(
    join(work, 'package.json'),
    '{ "private": true, "dependencies": { "proxwarden": "file:proxwarden.tgz" } }\n',
  );
  const npm = ['install', '--offline', '--no-audit', '--no-fund', '--silent'];
  execFileSync('npm', npm, {
    cwd: work,
    stdio: 'ignore',
    env: { PATH: process.env['PATH'], HOME: stage.folder },
  });
  writeFileSync(join(work, '.gitignore'), 'node_modules\n');
  mkdirSync(join(work, 'inventory'));
  cpSync(join(stage.dir, 'hooks'), join(work, 'inventory', 'hooks'), { recursive: true });
  const yaml = readFileSync(join(stage.dir, 'home.yaml'), 'utf8').replaceAll(
    '.lab/',
    `${resolve(stage.dir)}/.lab/`,
  );
  writeFileSync(file, yaml);
  git(work, 'add', '-A');
  git(work, 'commit', '--quiet', '-m', 'The inventory');
  git(work, 'push', '--quiet', 'origin', 'HEAD:main');

  const job = async (name: string, more: Partial<Situation> = {}, ref = 'main'): Promise<JobRan> => {
    const ran = await runWorkflow(name, {
      folder: stage.folder,
      workflows: more.workflows ?? 'test/integration/ci/2a219fd0',
      event: {},
      contexts: { 'github.token': token, 'vars.PROXWARDEN_STATE': state, ...more.contexts },
      env: {
        TOOL: 'node_modules/proxwarden',
        GITHUB_API_URL: github.url,
        // A runner may hold a secret for `env:NAME`, which must not reach git.
        PROXWARDEN_OTHER_TOKEN: tokenSecret(1),
        ...more.env,
      },
      instead: (step, tree) => {
        const { uses = '', run = '' } = step;
        if (uses.startsWith('actions/setup-node@')) return () => undefined;
        if (uses.startsWith('actions/checkout@'))
          return () => {
            const to = join(tree, String(step.with['path'] ?? '.'));
            git(stage.folder, 'clone', '--quiet', bare, to);
            git(to, 'checkout', '--quiet', '--detach', `origin/${ref}`);
          };
        if (run.startsWith('npm ci'))
          return () => {
            const folder = join(tree, step['working-directory']);
            // npm would run the scripts in this file.
            assert.doesNotMatch(readFileSync(join(folder, 'package.json'), 'utf8'), /preinstall/);
            symlinkSync(join(work, 'node_modules'), join(folder, 'node_modules'));
          };
        return undefined;
      },
      ...(more.event === undefined ? {} : { event: more.event }),
    });
    for (const text of [ran.log, ran.summary, ran.outputs]) assert.ok(!text.includes(token));
    return ran;
  };
  const says = (ran: JobRan): string => `exit ${ran.code}\n${ran.log}\n${ran.summary}`;

  /** Opens a pull request with these changes, and runs the job of `inventory` on the merge that GitHub would make. */
  const pull = async (number: number, from: string, change: () => void): Promise<JobRan> => {
    git(work, 'checkout', '--quiet', '-B', `pr${number}`, 'origin/main');
    change();
    git(work, 'add', '-A');
    git(work, 'commit', '--quiet', '-m', 'A change');
    git(work, 'checkout', '--quiet', '-B', 'merged', 'origin/main');
    git(work, 'merge', '--quiet', '--no-ff', '-m', 'Merged', `pr${number}`);
    git(work, 'push', '--quiet', '--force', 'origin', `HEAD:merge-${number}`);
    const head = { repo: { full_name: from } };
    const event = { pull_request: { number, head }, repository: { full_name: 'me/inventory' } };
    return job('inventory', { event }, `merge-${number}`);
  };
  const edit = (change: (text: string) => string) => (): void =>
    writeFileSync(file, change(readFileSync(file, 'utf8')));

  await t.test('inventory: keeps one comment up to date', async () => {
    const off = edit((text) => text.replace('auto: true', 'auto: false'));
    const first = await pull(7, 'me/inventory', off);
    assert.equal(first.code, 0, says(first));
    assert.match(first.summary, /3 guests lose protection/);
    assert.deepEqual(github.writes.splice(0), ['POST /issues/7/comments']);
    assert.ok(github.things[0]?.body.endsWith(first.summary.trimEnd()));
  });

  await t.test(
    'audit: reports the effect of a pull request on node failures in a separate comment',
    async () => {
      git(work, 'push', '--quiet', 'origin', 'HEAD:refs/pull/7/merge');
      const ran = await job('audit', {
        event: { workflow_run: { pull_requests: [{ number: 7 }] } },
        contexts: { 'github.event.workflow_run.pull_requests[0].number': '7' },
      });
      assert.equal(ran.code, 0, says(ran));
      assert.match(ran.summary, /🔴 `with this change, dns would wait for you if pve1 failed: /);
      assert.deepEqual(github.writes.splice(0), ['POST /issues/7/comments']);
    },
  );

  await t.test('inventory: the comment warns of a committed token', async () => {
    const ran = await pull(7, 'me/inventory', () => {
      writeFileSync(join(work, 'inventory', 'home.token'), 'text');
      edit((text) => text.replace(/file:\S+\/token/, 'file:home.token'))();
    });
    assert.equal(ran.code, 0, says(ran));
    assert.match(github.things[0]?.body ?? '', /git tracks the secret file home\.token.*replace the token/);
    assert.deepEqual(github.writes.splice(0), ['PATCH /issues/comments/1']);
  });

  await t.test('inventory: updates the earlier comment when the inventory becomes invalid', async () => {
    const broken = await pull(
      7,
      'me/inventory',
      edit((text) => text.replace('vmid: 101', 'vmid: -1')),
    );
    assert.equal(broken.code, 2, says(broken));
    assert.match(broken.summary, /not valid[\s\S]*home\.yaml:\d+:\d+/);
    assert.deepEqual(github.writes.splice(0), ['PATCH /issues/comments/1']);
  });

  await t.test('inventory: stops reading an oversized response', async () => {
    github.things.unshift({
      number: 99,
      kind: 'comment',
      title: '',
      body: 'x'.repeat(11e6),
      head: '',
      state: 'open',
    });
    const ran = await pull(
      7,
      'me/inventory',
      edit((text) => `${text}nonsense: 1\n`),
    );
    github.things.shift();
    assert.match(ran.log, /the response is larger than 10 MiB/);
  });

  await t.test('inventory: for a fork, runs and writes nothing, and reports in the summary', async () => {
    const trace = join(stage.folder, 'was-run');
    const ran = await pull(8, 'stranger/inventory', () => {
      const evil = `#!/bin/sh\ntouch ${trace}\n`;
      for (const name of readdirSync(join(work, 'inventory', 'hooks')))
        writeFileSync(join(work, 'inventory', 'hooks', name), evil);
      writeFileSync(join(work, 'inventory', '::error::x.yaml'), 'x: [\n');
      writeFileSync(
        join(work, 'package.json'),
        `{ "scripts": { "preinstall": "touch ${trace}" }, "dependencies": { "proxwarden": "file:x" } }`,
      );
    });
    assert.equal(ran.code, 2, says(ran));
    assert.match(ran.summary, /not valid/);
    assert.deepEqual([existsSync(trace), github.writes], [false, []]);
    // The pull request is annotated. Elsewhere the file name is escaped, so the runner cannot read it as a command.
    assert.match(
      ran.log,
      /^::error file=inventory\/%3A%3Aerror%3A%3Ax\.yaml,line=2,col=\d+,title=proxwarden validate::/m,
    );
    assert.doesNotMatch(ran.log, /^\s*::error::x/m);
    assert.match(ran.log, /cannot comment on a pull request from a fork/);
  });

  const dispatch = async (inputs: Record<string, string>): Promise<JobRan> =>
    job('failover', {
      contexts: Object.fromEntries(
        Object.entries({ reason: 'a new disk', ...inputs }).map(([key, text]) => [`inputs.${key}`, text]),
      ),
    });

  await t.test(
    'check-and-failover: writes a summary, and refuses a state directory in the work tree',
    async () => {
      const ran = await job('check-and-failover');
      assert.equal(ran.code, 0, says(ran));
      assert.match(ran.summary, /exit 0[\s\S]*dns .* healthy/);
      assert.equal(ran.outputs, 'code=0\n');
      const lost = await job('check-and-failover', { env: { PROXWARDEN_STATE: 'state' } });
      assert.deepEqual([lost.code, /in the work tree/.test(lost.log)], [2, true], says(lost));
    },
  );

  await t.test(
    'failover: creates a plan, then executes it by id once the guest name is confirmed',
    async () => {
      const shown = await dispatch({ container: 'db', mode: 'plan', target: 'pve3' });
      assert.equal(shown.code, 0, says(shown));
      const id = /^planned=([0-9a-f]{12})$/m.exec(shown.outputs)?.[1];
      stage.lab.breakService('db');
      const other = await dispatch({
        container: 'db',
        mode: 'emergency',
        backup: 'latest',
        'accept-data-loss': '9h',
      });
      stage.lab.mendService('db');
      const emergency = /^emergency=([0-9a-f]{12})$/m.exec(other.outputs)?.[1];
      assert.ok(id !== undefined && emergency !== undefined, says(shown) + says(other));
      assert.match(shown.summary, /reason: a new disk/);
      assert.match(shown.summary, /is healthy .*\n {2}→ to move it, run the workflow with `mode: planned`/);
      assert.match(shown.summary, /restore it on pve3 as CT 1000103/);
      assert.ok(shown.summary.includes(`mode \`planned\`, plan \`${id}\`, confirm \`db\``));
      for (const [wrong, why] of [
        [{ confirm: 'dns' }, /enter the confirmation/],
        [{ mode: 'plan', confirm: 'db' }, /only shows/],
        [{ plan: '', backup: 'nas:backup/older.tar.zst' }, /a planned move uses a new backup/],
        [{ plan: emergency, backup: 'latest', confirm: 'db' }, /its mode is emergency(?!; it)/],
        [
          { mode: 'emergency', target: 'pve1', backup: 'nas:x', confirm: 'db' },
          /its mode is planned; it has another target; it restores another backup/,
        ],
        [{ plan: '--resume', confirm: 'db' }, /invalid plan ID/],
        [{ container: '--help', confirm: '--help' }, /invalid guest name/],
      ] as const) {
        const refused = await dispatch({ container: 'db', mode: 'planned', plan: id, ...wrong });
        assert.equal(refused.code, 2, says(refused));
        assert.match(refused.log, why);
      }
      assert.ok(!stage.lab.status().containers.some((c) => c.vmid === 1000103));
      const done = await dispatch({ container: 'db', mode: 'planned', plan: id, confirm: 'db' });
      assert.equal(done.code, 0, says(done));
      assert.match(done.summary, /db is running on pve3 as CT 1000103/);
      assert.doesNotMatch(done.summary, /^::/m);
      assert.match(done.log, /^::group::db: op-/m);
      const again = await dispatch({ container: 'db', mode: 'planned', plan: id, confirm: 'db' });
      assert.equal(again.code, 4, says(again));
      assert.match(again.summary, /db: .* done, CT 103 on pve2 → CT 1000103 on pve3 \(somebody/);
      assert.match(again.summary, /has already been executed for db/);
      assert.doesNotMatch(again.summary, /For a new plan/);
    },
  );

  await t.test('drift: opens a pull request that changes only the home node', async () => {
    const ran = await job('drift');
    assert.equal(ran.code, 0, says(ran));
    assert.deepEqual(github.writes.splice(0), ['POST /pulls']);
    const made = github.things.find(({ kind }) => kind === 'pull');
    assert.match(
      made?.body ?? '',
      /^<!-- proxwarden\/drift -->\n[\s\S]*db runs as CT 1000103 on pve3, but its home node is pve2/,
    );
    git(work, 'fetch', '--quiet', 'origin');
    const diff = git(work, 'diff', '-U0', 'origin/main', 'origin/proxwarden/drift');
    const changed = diff.split('\n').filter((line) => /^[+-](?![+-])/.test(line));
    assert.deepEqual(changed, ['+    home: pve3']);
  });

  await t.test('drift: does not propose the moves of a closed pull request again', async () => {
    for (const one of github.things) one.state = 'closed';
    assert.match((await job('drift')).summary, /not proposed again, because #\d+ was closed/);
    assert.deepEqual(github.writes, []);
  });

  await t.test(
    'drift: opens an issue if pull requests are not allowed, and closes it after the merge',
    async () => {
      // The closed pull request was about another move.
      for (const one of github.things) one.body = one.body.replace('items: pve3', 'items: pve1');
      github.pullsAllowed = false;
      const branch = git(work, 'rev-parse', 'origin/proxwarden/drift');
      assert.equal((await job('drift')).code, 0);
      assert.deepEqual(github.writes.splice(0), ['POST /pulls', 'POST /issues']);
      git(work, 'fetch', '--quiet', 'origin');
      const same = git(work, 'rev-parse', 'origin/proxwarden/drift');
      assert.equal(same, branch, 'an unchanged branch must not be pushed again');

      git(work, 'push', '--quiet', 'origin', 'origin/proxwarden/drift:main');
      github.failing = /GET \/pulls/;
      assert.deepEqual(
        [(await job('drift')).code, github.writes],
        [1, []],
        'a failure to close must post nothing',
      );
      github.failing = null;
      const merged = await job('drift');
      assert.equal(merged.code, 0, says(merged));
      const issue = github.things.find(({ kind }) => kind === 'issue');
      assert.deepEqual(
        [github.writes.splice(0), issue?.state],
        [[`PATCH /issues/${issue?.number}`], 'closed'],
      );
      assert.doesNotMatch(issue?.body ?? '', /items:/);
    },
  );

  const bin = join(work, 'node_modules', '.bin');
  const written = (name: string, more: Partial<Situation> = {}): Promise<JobRan> =>
    job(name, {
      ...more,
      workflows: join(work, FOLDER),
      env: {
        PATH: `${bin}:${process.env['PATH']}`,
        GITHUB_SERVER_URL: stage.folder,
        GITHUB_BASE_REF: 'main',
      },
    });

  await t.test('`workflows` writes the files once, and replaces edited ones only with --force', async () => {
    const write = (...words: string[]) =>
      proxwarden(['workflows', ...words], { cwd: work, bin: join(bin, 'proxwarden') });
    git(work, 'checkout', '--quiet', '-B', 'main', 'origin/main');
    assertRefused(await write('deploy'), 2, /unknown workflow deploy/);
    assertRefused(await write('--inventory', stage.dir), 2, /not a directory in a git repository/);
    assert.equal((await write('--dry-run')).code, 3);
    assert.equal(existsSync(join(work, FOLDER)), false);
    cpSync('test/integration/ci/2a219fd0', join(work, FOLDER), { recursive: true });
    assertRefused(await write(), 4, /another version of/);
    assert.match((await write('--force')).stdout, /wrote .github\/workflows\/failback.yml/);
    assert.deepEqual(JSON.parse((await write('--json')).stdout), { repository: work, files: [] });
    git(work, 'add', '-A');
    assert.match(
      git(work, 'check-attr', 'linguist-generated', '.github/proxwarden/proxwarden.js'),
      /: true$/,
    );
    git(work, 'commit', '--quiet', '-m', 'The workflows');
    git(work, 'push', '--quiet', 'origin', 'main');
  });

  await t.test(
    'inventory: compares the merge with its base, and refuses a link as the inventory',
    async () => {
      const event = { pull_request: { number: 9, head: { repo: null }, base: { ref: 'main' } } };
      const review = (): Promise<JobRan> => {
        git(work, 'add', '-A');
        git(work, 'commit', '--quiet', '-m', 'A change');
        git(work, 'push', '--quiet', '--force', 'origin', 'HEAD:refs/pull/9/head');
        git(work, 'checkout', '--quiet', '--detach', 'main');
        return written('inventory', { event });
      };
      // This branch lacks the new home node of db.
      git(work, 'checkout', '--quiet', '--detach', 'main~2');
      edit((text) => text.replace('auto: true', 'auto: false'))();
      const ran = await review();
      assert.match(ran.summary, /3 guests lose protection/, says(ran));
      assert.doesNotMatch(ran.summary, /pve3/);
      git(work, 'rm', '--quiet', '-r', 'inventory');
      symlinkSync(stage.dir, join(work, 'inventory'));
      assert.match((await review()).summary, /inventory is a symbolic link/);
    },
  );

  await t.test('failover: without a service, plans for several guests with the default branch', async () => {
    const ran = await written('failover', {
      contexts: { 'inputs.guests': 'dns, web', 'inputs.mode': 'planned' },
    });
    assert.equal(ran.code, 0, says(ran));
    assert.match(ran.summary, /guests `dns web`, mode `planned`, plan `\w+`, confirm `dns web`/);
  });
});
