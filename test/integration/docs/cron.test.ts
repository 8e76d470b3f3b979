/**
 * Follows docs/cron.md in an empty home directory. Its shell commands really run, and ProxWarden's run against the lab
 * on a virtual clock. The page's comments are what the reader does in between. For real cron, see programs/cron.
 * `RECORD=1 npm test -- docs/cron` rewrites the output in the page: review the change.
 */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { rootCertificates } from 'node:tls';
import { parse } from 'yaml';
import * as z from 'zod';
import { openOperations } from '../../../lib/state/operations.ts';
import { wrapLines } from '../../../lib/tell/formats/wrap.ts';
import { inProcess } from '../../support/e2e/in-process.ts';
import { NTFY_HOST } from '../../support/harness/ntfy.ts';
import { plain, type Start } from '../../support/harness/programs.ts';
import { Stage } from '../../support/harness/stage.ts';
import { playOn } from '../../support/harness/steps.ts';
import { TOKEN, WorldFile } from '../../support/harness/world.ts';
import { assertCurrent, trimmed } from './transcripts.ts';

const FILE = 'docs/cron.md';
const PART = /^```(\w+)\n(.*?)^```$|^<!-- (\w+)\s(.*?)-->$/gms;
/** A real ID depends on the temporary directory. */
const SHOWN_PLAN = '3f9a1c0b7e52';
const LOG_TIME = /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d /gm;
const COLUMNS = 80;

const WORLD = WorldFile.parse({
  nodes: ['pve1', 'pve2'],
  outside: ['10.0.0.1:53', '10.0.0.9:445'],
  names: { 'ntfy.sh': NTFY_HOST },
  storages: [
    { id: 'local-lvm', type: 'lvmthin', content: ['rootdir', 'images'] },
    { id: 'nas', content: ['backup'], shared: true },
  ],
  containers: [
    { vmid: 101, name: 'dns', node: 'pve1', storage: 'local-lvm', serves: ['tcp 10.0.0.53:53'] },
    { vmid: 102, name: 'web', node: 'pve1', storage: 'local-lvm', serves: ['tcp 10.0.0.80:80'] },
    { vmid: 103, name: 'wiki', node: 'pve2', storage: 'local-lvm', serves: ['tcp 10.0.0.81:80'] },
  ],
  backups: [101, 102, 103].map((vmid) => ({ vmid, age: '4h' })),
  jobs: [{ id: 'nightly', storage: 'nas' }],
});

class Reader {
  readonly #stage: Stage;
  readonly #step: (text: string) => Promise<void>;
  readonly #home: string;
  readonly #env: Readonly<Record<string, string>>;
  #cwd: string;
  #printed: { readonly isResult: boolean; readonly text: string }[] = [];
  /** Selects the lines that the next output shows. */
  #only: RegExp | null = null;
  #crontab = '';
  #token = TOKEN;
  #mails: string[] = [];

  constructor(stage: Stage, step: (text: string) => Promise<void>) {
    [this.#stage, this.#step] = [stage, step];
    this.#cwd = this.#home = join(stage.folder, 'anna');
    const bin = join(stage.folder, 'bin');
    for (const directory of [this.#home, bin]) mkdirSync(directory);
    this.#env = { HOME: this.#home, PATH: `${bin}:${process.env['PATH'] ?? ''}` };
    // The tier `installed` builds a real clone, and the lab has no SSH server.
    writeFileSync(join(bin, 'npm'), '#!/bin/sh\n', { mode: 0o755 });
    const scp = `#!/bin/sh\necho '${rootCertificates[0] ?? ''}' > "$2$(basename "$1")"\n`;
    writeFileSync(join(bin, 'scp'), scp, { mode: 0o755 });
    this.#shell('git config --global user.name anna && git config --global user.email anna@example.org');
    this.#shell('git init --bare ../REPOSITORY_URL && git init --bare ../INVENTORY_URL');
    this.#shell(
      'git init ../source && (cd ../source && git commit --allow-empty -m a && git push ../REPOSITORY_URL HEAD)',
    );
    // The invariants are checked against the state in the default place.
    symlinkSync(join(this.#home, 'homelab', 'state'), stage.stateOf(stage.who));
    stage.verbose = false;
    stage.program = (start) => this.#start(start);
  }

  /** Pastes a block again. As in a terminal, a line that fails does not stop the next. */
  async pasteAgain(body: string): Promise<void> {
    const before = this.#snapshot();
    for (const line of body.trimEnd().split('\n')) {
      const words = /^proxwarden (.*)/.exec(line)?.[1];
      await (words === undefined ? this.#shell(`{ ${line}\n} || true`) : this.#step(`run ${words}`));
    }
    assert.deepEqual(this.#snapshot(), before, `a second paste has changed something:\n${body}`);
  }

  #snapshot(): unknown {
    const files = this.#shell(
      "find ~ \\( -name .git -o -name state -o -name '*.tgz' \\) -prune -o -type f -exec cksum {} + | sort",
    );
    const guests = this.#stage.labs.containers().map(({ vmid, node, state }) => ({ vmid, node, state }));
    return { files, guests };
  }

  untracked(): string {
    return this.#shell('git -C ~/homelab ls-files --others --exclude-standard');
  }

  /** Carries out a block or a comment. Returns the block's content as it should be. */
  async follow(kind: string, body: string): Promise<string> {
    const repository = join(this.#home, 'homelab');
    const lines = body.trimEnd().split('\n');
    if (kind === 'console') return this.#transcript(lines);
    if (kind === 'text') return `${this.#display(this.#mails.join('\n'))}\n`;
    if (kind === 'sh') for (const line of lines) await this.#enter(line, [0]);
    else if (kind === 'yaml')
      writeFileSync(join(repository, 'inventory', 'home.yaml'), body.replace('/home/anna', this.#home));
    else if (kind === 'token')
      writeFileSync(body.trim().replace('~', this.#home), `${this.#token}\n`, { flag: 'r+' });
    else if (kind === 'merge') this.#shell(`git -C ~/change push origin ${body.trim()}:main`);
    else if (kind === 'bash') for (const line of lines) await this.#stage.run(this.#pveum(line));
    // The new machine has nothing but the program and that file.
    else if (kind === 'move')
      this.#shell(`test -f ${body.trim()} && rm -rf ~/homelab ~/.config ~/.local/state`);
    else if (kind === 'only') this.#only = new RegExp(body.trim());
    else if (kind === 'cron') this.#crontab += body;
    else for (const step of z.array(z.string()).parse(parse(body))) await this.#labStep(step);
    return body;
  }

  /** Makes the command's API call for the lab's token, which has another name. */
  async #pveum(line: string): Promise<void> {
    const [, verb, user, privsep] =
      /^pveum user token (add|remove) (\S+) cli(?: --privsep (\d))?$/.exec(line) ?? assert.fail(line);
    const [id = ''] = TOKEN.split('=');
    const path = `/access/users/${user}/token/${id.split('!')[1]}`;
    if (verb === 'remove') return void (await this.#stage.lab.admin('DELETE', path, []));
    const reply = await this.#stage.lab.admin('POST', path, [`privsep=${privsep}`]);
    // The printed setup grants the privileges to the user, while the lab's first token has them itself.
    await this.#stage.lab.admin('PUT', '/access/acl', ['path=/', `users=${user}`, 'roles=Administrator']);
    const { data } = z.object({ data: z.object({ value: z.string() }) }).parse(JSON.parse(reply));
    this.#token = `${id}=${data.value}`;
  }

  async #labStep(step: string): Promise<void> {
    if (step === 'quiet') return assert.deepEqual(this.#mails, []);
    const minutes = /^cron (\d+)$/.exec(step)?.[1];
    if (minutes === undefined) return this.#step(step);
    const [, directory, program, flags] =
      /cd (\S+) && (\S+) check-and-failover (.*)/.exec(this.#crontab) ?? [];
    const cwd = this.#cwd;
    this.#shell(`cd ${directory ?? ''} && test -L ${program ?? ''}`);
    const sync = /proxwarden sync.*/.exec(this.#crontab)?.[0];
    if (sync !== undefined) await this.#enter(sync, [0]);
    this.#mails = [];
    for (let minute = 0; minute < Number(minutes); minute += 1) {
      await this.#step(`cron 1 ${flags ?? ''}`);
      this.#mails.push(...this.#printed.map(({ text }) => text));
    }
    this.#cwd = cwd;
  }

  async #transcript(lines: readonly string[]): Promise<string> {
    const entries: string[] = [];
    for (const line of lines.filter((one) => one.startsWith('$ ')))
      entries.push(`${line}\n${this.#display(await this.#enter(line.slice(2), [0, 3]))}`.trimEnd());
    return `${entries.join('\n\n')}\n`;
  }

  /** Returns what the line prints. `codes`: the exit codes that ProxWarden may have. */
  async #enter(line: string, codes: readonly number[]): Promise<string> {
    assert.ok(line.length <= COLUMNS, line);
    const [, seconds, words, pipe] = /^(?:sleep (\d+); )?proxwarden (.*?)( [|>] .*)?$/.exec(line) ?? [];
    if (words === undefined) return this.#shell(line);
    // The virtual clock cannot wait for git.
    if (/^(validate|sync)/.test(words)) {
      const ran = await inProcess(words.split(' '), { cwd: this.#cwd, env: this.#env });
      assert.ok(codes.includes(ran.code ?? -1), ran.stderr);
      return ran.stderr + ran.stdout;
    }
    if (seconds !== undefined) await this.#step(`wait ${seconds}s`);
    await this.#step(`run ${words.replace(SHOWN_PLAN, 'PLAN')}`);
    assert.ok(codes.includes(this.#stage.exit ?? -1), `${line} has exited with ${this.#stage.exit}`);
    if (words === 'history') assert.match(this.#shown(), /dns .*failover|failover .*dns/);
    if (pipe === undefined) return this.#shown();
    const stdout = this.#printed.flatMap(({ isResult, text }) => (isResult ? text : [])).join('\n');
    this.#printed = this.#printed.filter(({ isResult }) => !isResult);
    return `${this.#shown()}\n${this.#shell(`cat${pipe}`, stdout)}`.trimStart();
  }

  /** Keeps the working directory for the next line. */
  #shell(line: string, input = ''): string {
    const script = `set -e\n${line.replace(/ ([A-Z]+_URL)/g, ` ${this.#stage.folder}/$1`)}\n[ $? = 0 ]\npwd`;
    const options = { cwd: this.#cwd, env: this.#env, input, stdio: 'pipe', encoding: 'utf8' } as const;
    const output = execFileSync('bash', ['-c', script], options).trimEnd().split('\n');
    this.#cwd = output.pop() ?? '';
    return output.join('\n');
  }

  #shown(): string {
    return this.#printed.map(({ text }) => text).join('\n');
  }

  #display(output: string): string {
    const lines = output.replaceAll(LOG_TIME, '').split('\n');
    const text = (this.#only === null ? lines : trimmed(lines, this.#only, null)).join('\n');
    this.#only = null;
    const plan = this.#stage.log.lastPlan() ?? SHOWN_PLAN;
    return wrapLines(text.replaceAll(plan, SHOWN_PLAN), COLUMNS, true);
  }

  /** Starts a command without the stage's own --inventory and --state. */
  #start(start: Start): Promise<number | null> {
    const { argv, io, runtime } = start;
    this.#printed = [];
    const printer = (isResult: boolean) => (text: string) => {
      this.#printed.push({ isResult, text });
      io[isResult ? 'out' : 'err'](text);
    };
    return plain({
      ...start,
      argv: argv.slice(0, argv.indexOf('--inventory')),
      cwd: this.#cwd,
      io: { ...io, out: printer(true), err: printer(false), columns: COLUMNS },
      runtime: {
        ...runtime,
        // Without git, for which the virtual clock cannot wait.
        env: { ...this.#env, PATH: '/nonexistent', USER: 'anna' },
      },
    });
  }
}

test('the page leads from an empty repository to an automatic failover, shows the real output, and is safe to paste twice', async () => {
  const page = readFileSync(FILE, 'utf8');
  const stage = new Stage(WORLD, { inventory: '' });
  const wanted = await playOn(stage, async (step) => {
    const reader = new Reader(stage, step);
    let [text, last] = ['', 0];
    for (const { 0: whole, 1: language, 2: code = '', 3: comment, 4: note = '', index } of page.matchAll(
      PART,
    )) {
      const content = await reader.follow(language ?? comment ?? '', code + note);
      if (language === 'sh') await reader.pasteAgain(code);
      text +=
        page.slice(last, index) + (language === undefined ? whole : `\`\`\`${language}\n${content}\`\`\``);
      last = index + whole.length;
    }
    return text + page.slice(last);
  });
  assert.deepEqual(wanted.match(/(?<=state\.json\n)\d+/g), ['1', '2', '3']);
  assertCurrent(FILE, wanted);
});

test("the README's first example moves a failed service, and nothing but the inventory is there to commit", async () => {
  const readme = readFileSync('README.md', 'utf8');
  const stage = new Stage(WORLD, { inventory: '' });
  await playOn(stage, async (step) => {
    const reader = new Reader(stage, step);
    const setup = [...(readFileSync(FILE, 'utf8').split('## 4. ')[0] ?? '').matchAll(PART)];
    for (const [, language, code = '', comment, note = ''] of setup)
      await reader.follow(language ?? comment ?? '', code + note);
    // Proxmox VE shows a token only once, so it must survive a later paste.
    await reader.pasteAgain(setup.flatMap(([, language, code]) => (language === 'sh' ? code : [])).join(''));
    const [, example = ''] = readme.split(/^## /m);
    for (const [, language = '', code = ''] of example.matchAll(PART)) await reader.follow(language, code);
    await reader.follow('lab', '[cron 1, break dns on pve1]');
    const failedAt = stage.clock.now();
    await reader.follow(
      'lab',
      '[cron 1, expect no calls, cron 9, expect running dns on pve2, expect answers dns]',
    );
    assert.equal(reader.untracked(), 'inventory/home.yaml\ninventory/pve-root-ca.pem');
    assert.match(stage.ntfy.received.map(({ title }) => title).join(), /dns is down.*dns is up again/);
    const { operations } = openOperations(stage.stateOf(stage.who), { clock: stage.clock }).list();
    // Real cron overlaps its commands, but here the failover waits for the minute after the restart.
    const idleMs = (operations[1]?.createdAt ?? 0) - (operations[0]?.endedAt ?? 0);
    const minutes = ((operations[1]?.endedAt ?? 0) - failedAt - idleMs) / 60_000;
    assert.ok(minutes > 4 && minutes < 5, `the README promises about 4.5 min of downtime, not ${minutes}`);
    assert.deepEqual(
      operations.map(({ kind }) => kind),
      ['restart', 'failover'],
    );
    assert.deepEqual(
      operations[1]?.steps
        .map(({ name }) => name)
        .filter((name) => /^(stop source|backup source|restore)$/.test(name)),
      ['stop source', 'backup source', 'restore'],
    );
  });
});
