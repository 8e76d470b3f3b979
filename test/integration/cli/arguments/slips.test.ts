/** Invariant 22: tries each slip on every flag of every command, and compares what the command would receive. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Args, FlagTable } from '../../../../lib/cli/arguments/command-line.ts';
import type { Commands } from '../../../../lib/cli/command.ts';
import { main } from '../../../../lib/cli/main.ts';
import { systemRuntime } from '../../../../lib/cli/system-runtime.ts';
import { COMMANDS } from '../../../../scripts/commands.ts';
import { wordsOf } from '../../../support/harness/advice-rule.ts';
import { folder } from '../../../support/inventory/folder.ts';

interface Parsed {
  readonly code: number;
  readonly said: string;
  /** What the command would receive; null if it would not run. */
  readonly args: Args | null;
  readonly table: (FlagTable & { readonly choices?: Record<string, readonly unknown[]> }) | null;
}

/** Parses the line with the real flags, but runs no command. */
async function parse(line: string | readonly string[], env: Record<string, string> = {}): Promise<Parsed> {
  const parsed = { said: '', args: null as Parsed['args'], table: null as Parsed['table'] };
  const parser = (entry: Commands[string]): Commands[string] => ({
    ...entry,
    load: async () => {
      const { register } = await entry.load();
      return {
        register: (y, help, invocation) =>
          register(y, help, invocation, (args) => {
            Object.assign(parsed, { args, table: y.getOptions() });
            return Promise.resolve();
          }),
      };
    },
  });
  const commands = Object.fromEntries(Object.entries(COMMANDS).map(([name, entry]) => [name, parser(entry)]));
  const print = (text: string): void => void (parsed.said += `${text}\n`);
  const code = await main(typeof line === 'string' ? wordsOf(line) : line, commands, {
    runtime: systemRuntime(env),
    io: { out: print, err: print, tty: false, columns: 1000 },
    signal: new AbortController().signal,
    cwd: '/',
  });
  return { code, ...parsed };
}

/** The shortest valid line of each command that needs arguments, or that would act on a guest. */
const ARGUMENTS: Readonly<Record<string, string>> = {
  notify: 'test',
  failover: 'db',
  failback: 'db',
  backup: 'create db',
  restore: 'db',
  standby: 'drop db',
  rehearse: 'pve1',
  fence: 'off pve1',
  maintenance: 'begin db',
  adopt: 'db 101',
  forget: 'db',
  ci: 'failover',
  script: 'steps.mjs',
  import: 'proxwarden.yaml',
  completion: 'bash',
  lab: 'up',
};

/** A slip in one of these flags must be refused by every command that changes something. */
const DANGEROUS = /^(dry-run|print|planned|state|inventory|node|to|vmid|backup|keep-original|count|write)$/;
const READERS = /^(check|decide|status|history|report|doctor|audit|drift|validate|completion)$/;

for (const [command, { usage }] of Object.entries(COMMANDS))
  test(`${command}: no flag is dropped or reinterpreted silently`, async () => {
    const base = wordsOf(`${command} ${ARGUMENTS[command] ?? ''}`);
    const { table, said: none }: Parsed = await parse(base);
    assert.ok(table !== null && none === '', none);
    const positionals = usage.match(/(?<=[<[])\w+/g) ?? ([] as string[]);
    for (const name of Object.keys(table.key)) {
      if (positionals.includes(name) || ['help', 'version'].includes(name)) continue;
      const flag = `--${name}`;
      const isSwitch = table.boolean.includes(name);
      const choices: readonly unknown[] = table.choices?.[name] ?? [];
      const [first = '2', last = '1'] = choices.map(String);
      const typed = isSwitch ? [flag] : [flag, last];
      const meant = await parse([...base, ...typed]);
      // The action does not use this flag.
      if (meant.args === null) continue;

      const mustRefuse = DANGEROUS.test(name) && (!READERS.test(command) || /count|write/.test(name));
      const assertNoticed = async (words: readonly string[], env?: Record<string, string>): Promise<void> => {
        const { code, said, args } = await parse([...base, ...words], env);
        const story = `${[...base, ...words].join(' ')} ${JSON.stringify(env)}: ${said}`;
        assert.ok(said.includes(flag), story);
        assert.equal(code, args === null ? 2 : 0, story);
        assert.ok(args === null || !mustRefuse, story);
        const [, corrected] = /→ run `proxwarden (.*)`$/m.exec(said) ?? [];
        if (corrected !== undefined) assert.deepEqual((await parse(corrected)).args, meant.args, story);
      };
      await assertNoticed(['--', ...typed]);
      if (!['git', 'offline'].includes(name))
        await assertNoticed([], {
          npm_command: 'run',
          [`npm_config_${name.replaceAll('-', '_')}`]: isSwitch ? 'true' : last,
        });
      if (isSwitch) {
        for (const value of ['yes', '1', '']) await assertNoticed([`${flag}=${value}`]);
        const off = await parse([...base, `${flag}=no`]);
        assert.deepEqual([off.said, off.args?.[name]], ['', false], `${command} ${flag}=no`);
        continue;
      }
      if (mustRefuse) await assertNoticed([flag, '']);
      const { args, said } = await parse([...base, flag, first, flag, last]);
      const got = args?.[name];
      const story = `${command} ${flag} twice: ${said}`;
      if (Array.isArray(got)) assert.deepEqual(got.map(String), [first, last], story);
      else {
        assert.ok(said.includes(`${flag} is repeated`), story);
        if (args !== null) assert.deepEqual(got, meant.args[name], story);
        else assert.match(`${command} ${name}`, /^(maintenance|failover) node$|^check-and-failover cluster$/);
      }
    }
  });

const NPM = { npm_command: 'run', npm_lifecycle_event: 'failover' };

/** The line, its environment, and a part of the refusal. */
const REFUSED: readonly (readonly [string, Record<string, string>, string])[] = [
  ['backup db --dry-run=True', {}, 'run `proxwarden backup db --dry-run`'],
  ['backup db --dryRun=on', {}, 'run `proxwarden backup db --dry-run`'],
  ['backup db --dry-run --dry-run=false', {}, 'run `proxwarden backup db --dry-run`'],
  ['backup db --help=1', {}, '--help'],
  ['backup -- db', {}, 'run `proxwarden backup db`'],
  ['restore -- db', {}, 'proxwarden restore'],
  ['-- backup db', {}, 'remove the `--`'],
  ['backup create -', {}, 'a dash'],
  ['backup prune ---', {}, 'a dash'],
  ['backup db --action list', {}, '--action is ignored'],
  ['fence off pve1 --node pve2', {}, '--node is ignored'],
  ['check --count -- db', {}, 'run `proxwarden check --count db`'],
  ['drift --originals=1', {}, 'run `proxwarden drift --originals`'],
  ['cleanup db --vmid --now', {}, '--vmid is empty'],
  ['failover db --planned=1 -- --dry-run', {}, 'run `proxwarden failover db --dry-run --planned`'],
  ['failover db', { ...NPM, npm_config_dry_run: 'true' }, 'run `npm run failover -- db --dry-run`'],
  ['failover db', { ...NPM, npm_config_dryrun: 'true' }, 'run `npm run failover -- db --dry-run`'],
  ['failover db', { ...NPM, npm_config_dry_rnu: 'true' }, 'run `npm run failover -- db --dry-run`'],
  ['failover db', { ...NPM, npm_config_token_description: 'pve2' }, '`npm run failover -- db --to pve2`'],
  ['failover pve1', { ...NPM, npm_config_node: 'true' }, 'put `--` after the name of the script'],
  ['failover db 0a1b', { ...NPM, npm_config_parseable: 'true', npm_config_long: 'true' }, 'has kept --plan'],
  ['failover db', { ...NPM, npm_config_yes: '' }, 'has kept -n'],
  ['backup db', { ...NPM, npm_config_yes: '' }, 'use --dry-run'],
  ['failover db', { ...NPM, npm_config_target_node: 'pve3' }, 'use --to'],
  ['failover db', { ...NPM, npm_config_node_options: 'pve1' }, 'has kept --node'],
  ['restore db', { ...NPM, npm_config_node: 'pve1' }, 'omit --node'],
  ['restore db 901', { npm_config_vmid: 'true' }, 'has kept --vmid'],
  ['unpause', { npm_config_dry_run: 'true' }, 'has no --dry-run'],
  ['check-and-failover', { PROXWARDEN_STATE: '' }, 'unset PROXWARDEN_STATE'],
  ['check', { PROXWARDEN_INVENTORY: '' }, 'unset PROXWARDEN_INVENTORY'],
  ['maintenance --node a --node b --for 1h', {}, '`proxwarden maintenance --node a --for 1h`, and then'],
  ['maintenance end db --for 1h', {}, 'if you do not need --for, run `proxwarden maintenance end db`'],
  ['backup prune db --volid x', {}, '--volid has no effect'],
  ['failover db --plan x --accept-data-loss 1h', {}, '--accept-data-loss has no effect with --plan'],
  ['fence off pve1 --keep-power', {}, '--keep-power has no effect'],
  ['check --config x.yaml', {}, 'use --inventory'],
  ['--config x.yaml daemon', {}, 'has no daemon'],
  ['failover trigger 100 --target-node pve2 --force', {}, 'use --to; to move a healthy guest, use --planned'],
];

for (const [line, env, part] of REFUSED)
  test(`refused: ${line} ${Object.keys(env).join(' ')}`, async () => {
    const { code, said, args } = await parse(line, env);
    assert.deepEqual([code, args], [2, null], said);
    assert.ok(said.includes(part), said);
  });

/** What scripts for release 0.3.0 may contain: the line, its environment, some arguments, and whether it warns. */
const ACCEPTED: readonly (readonly [string, Record<string, string>, Args, boolean])[] = [
  ...['false', 'no', '0', 'off', 'False'].map(
    (value) => [`backup db --dry-run=${value}`, {}, { dryRun: false }, false] as const,
  ),
  ['backup db --dry-run false', {}, { dryRun: false, action: 'db' }, false],
  ['backup db --dry-run=true --', {}, { dryRun: true }, false],
  ['backup db --dry-run=false --dry-run', {}, { dryRun: true }, true],
  ['failover db --to a --to b', {}, { to: 'b' }, true],
  ['pause --state a --state a', {}, { state: 'a' }, false],
  ["pause --reason ''", {}, { reason: '' }, false],
  ['fence off --node pve1', {}, { node: 'pve1' }, false],
  ['uninstall --cluster --password-file -', {}, { cluster: '', passwordFile: '-' }, false],
  ['check-and-failover --quiet=1', {}, { quiet: false }, true],
  ['check-and-failover -- --quiet --for 55s', {}, { quiet: false }, true],
  ['check-and-failover', { npm_command: 'run', npm_config_for: '55s' }, {}, true],
  ['check-and-failover', { ...NPM, npm_config_yes: '', npm_config_target_node: 'pve3' }, {}, true],
  ['failover db', { ...NPM, npm_config_node_options: '--no-warnings' }, {}, false],
  ['failover db', { npm_command: 'exec', npm_config_yes: '' }, {}, false],
  ['status -- db', {}, {}, true],
  ['backup list db --volid x', {}, {}, true],
  ['fence confirm pve1 --force', {}, {}, true],
  ['failover db', { npm_command: 'exec', npm_config_yes: 'true' }, { yes: false }, false],
  ['failover db --dry-run', { ...NPM, npm_config_dry_run: 'true' }, { dryRun: true }, false],
  ['failover db', { ...NPM, npm_config_dry_run: '' }, { dryRun: false }, false],
  ['report', { npm_command: 'run', npm_config_offline: 'true' }, { offline: false }, false],
  ['validate', { PROXWARDEN_STATE: '' }, {}, true],
  ['pause --state a', { PROXWARDEN_STATE: '' }, { state: 'a' }, false],
  ['ci failover', { PROXWARDEN_STATE: '', PROXWARDEN_INVENTORY: '' }, {}, false],
];

for (const [line, env, expected, warns] of ACCEPTED)
  test(`accepted: ${line} ${Object.keys(env).join(' ')}`, async () => {
    const { said, args } = await parse(line, env);
    assert.ok(args !== null, said);
    assert.deepEqual(Object.fromEntries(Object.keys(expected).map((key) => [key, args[key]])), expected);
    assert.match(said, warns ? /^warning: / : /^$/);
  });

test('every spelling of a dry run is one, or is refused', async () => {
  for (const flag of ['--dryRun', '--dryrun', '--DRY-RUN', '--Dry-Run', '--dry_run', '-dry-run', '--dry'])
    for (const line of [`backup ${flag}`, `backup ${flag} db`, `${flag} backup`, `backup ${flag}=yes`])
      assert.notEqual((await parse(line)).args?.['dryRun'], false, line);
});

test('a setting from an .npmrc is not taken for a flag', async (t) => {
  const dir = folder(t, { '.npmrc': 'target-node = "pve2" ; why\r\n', user: 'yes=false\n' });
  const env = {
    ...NPM,
    npm_config_local_prefix: dir,
    npm_config_userconfig: `${dir}/user`,
    npm_config_globalconfig: '/dev/null',
    npm_config_yes: '',
  };
  assert.equal((await parse('failover db', { ...env, npm_config_target_node: 'pve2' })).said, '');
  assert.equal((await parse('failover db', { ...env, npm_config_target_node: 'pve3' })).code, 2);
});

test('help is shown despite a slip', async () => {
  const { code, said } = await parse('backup --dry-run=yes --help', { PROXWARDEN_STATE: '' });
  assert.equal(code, 0);
  assert.match(said, /--volid/);
});

test('a refusal repeats no word of a command that takes a password', async () => {
  for (const line of ['init -- hunter2', 'init --dry-run=hunter2', 'uninstall -- --hunter2']) {
    const { code, said } = await parse(line);
    assert.equal(code, 2);
    assert.doesNotMatch(said, /hunter2/);
  }
});
