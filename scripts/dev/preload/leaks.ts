/**
 * Searches for test secrets in everything that a process prints, writes to files, or passes to other programs. Findings
 * go to $PROXWARDEN_LEAKS, and make test.ts fail. Every test secret contains a marker (test/secrets.ts), and so does
 * every ticket that the lab issues.
 */

import childProcess from 'node:child_process';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { basename } from 'node:path';
import { around } from './around.ts';

const MARKS = ['5ec2e75ec2e7', 'LabTicket'];
/** Files that are meant to contain a secret: `token`, `home.password`, and temporary files such as `token.4711`. */
const KEPT_IN = /^(.+\.)?(token|password|secret)(\.\d+)?$/;
/** This much of the previous text is searched together with the next, since a secret may be split across writes. */
const OVERLAP = 64;

/** Each marker as plain text, and in base64 at each of the three alignments. URL and JSON encoding change neither. */
const forms = MARKS.flatMap((mark) => [
  mark,
  ...[0, 1, 2].map((shift) => {
    const text = Buffer.concat([Buffer.alloc(shift), Buffer.from(mark)]).toString('base64');
    return text.slice(Math.ceil((shift * 8) / 6), Math.floor(((shift + mark.length) * 8) / 6));
  }),
]);
const { PROXWARDEN_LEAKS: report } = process.env;
const isCommand = basename(process.argv[1] ?? '') === 'proxwarden.js';
// The original functions, before they are wrapped.
const { closeSync, openSync, readlinkSync, writeSync } = fs;

function textOf(data: unknown): string {
  if (typeof data === 'string') return data;
  return ArrayBuffer.isView(data)
    ? Buffer.from(data.buffer, data.byteOffset, data.byteLength).toString('latin1')
    : '';
}

function holds(text: string): boolean {
  return forms.some((form) => text.includes(form));
}

/** Records a leak with its context but without the secret, since the record ends up in the test log. */
function found(where: string, text: string): void {
  if (report === undefined) return;
  const at = Math.min(...forms.map((form) => text.indexOf(form)).filter((index) => index >= 0));
  const nearby = text
    .slice(Math.max(0, at - 160), Math.max(0, at - 40))
    .split('\n')
    .at(-1);
  const line = `${where}: ${JSON.stringify(`${nearby}…`)} (${process.argv.slice(1, 4).join(' ')})`;
  const file = openSync(report, 'a');
  writeSync(file, `${forms.reduce((clean, form) => clean.replaceAll(form, '***'), line)}\n`);
  closeSync(file);
}

const tails = new Map<string, string>();

function look(where: string, data: unknown): void {
  const text = (tails.get(where) ?? '') + textOf(data);
  tails.set(where, text.slice(-OVERLAP));
  if (!holds(text)) return;
  tails.delete(where);
  found(where, text);
}

function lookAtFile(file: unknown, data: unknown): void {
  if (!holds(textOf(data))) return;
  const path = typeof file === 'number' ? pathOf(file) : String(file);
  if (!KEPT_IN.test(basename(path))) found(`file ${path}`, textOf(data));
}

function pathOf(descriptor: number): string {
  try {
    return readlinkSync(`/proc/self/fd/${descriptor}`);
  } catch {
    return `descriptor ${descriptor}`;
  }
}

/**
 * Inspects a child process. Its arguments must never contain a secret. Its environment may contain one only if the
 * child is ProxWarden itself, which reads `env:NAME` from it. In a job, git also gets the forge's token.
 */
function lookAtChild(program: unknown, ...more: unknown[]): void {
  const [file, words] = [String(program), Array.isArray(more[0]) ? more[0].map(String) : []];
  for (const word of [file, ...words]) if (holds(word)) found(`argument of ${basename(file)}`, word);
  const options = more[Array.isArray(more[0]) ? 1 : 0];
  // zx passes a whole command line.
  const isNode = file === process.execPath || file.startsWith(`'${process.execPath}' `);
  const command = basename(file.replace(/ .*/s, ''));
  if (!isCommand || isNode || typeof options !== 'object' || options === null) return;
  const env: unknown = Reflect.get(options, 'env');
  for (const [name, value] of Object.entries(env ?? {}))
    if (holds(String(value)) && !(name === 'GITHUB_TOKEN' && command === 'git'))
      found(`environment of ${command}`, `${name}=${String(value)}`);
}

function before(object: object, name: string, watch: (...args: readonly unknown[]) => void): void {
  around(object, name, (call, args) => {
    watch(...args);
    return call();
  });
}

if (report !== undefined) {
  before(process.stdout, 'write', (data) => look('stdout', data));
  before(process.stderr, 'write', (data) => look('stderr', data));
  for (const name of ['writeFileSync', 'appendFileSync', 'writeFile', 'appendFile', 'writeSync', 'write'])
    before(fs, name, lookAtFile);
  for (const name of ['writeFile', 'appendFile']) before(fs.promises, name, lookAtFile);
  for (const name of ['spawn', 'spawnSync', 'execFile', 'execFileSync'])
    before(childProcess, name, lookAtChild);
  syncBuiltinESMExports();
}
