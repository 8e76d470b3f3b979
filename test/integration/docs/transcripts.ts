/** Executes the commands of a document: the steps in its comments happen in a lab, and the output goes below them. */

import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import * as z from 'zod';
import type { Prompter } from '../../../lib/cli/terminal/prompt.ts';
import { wrapLines } from '../../../lib/tell/formats/wrap.ts';
import { withBlocks } from '../../support/harness/inventory.ts';
import { NTFY_HOST } from '../../support/harness/ntfy.ts';
import { here, plain } from '../../support/harness/programs.ts';
import { Stage } from '../../support/harness/stage.ts';
import { carryOut } from '../../support/harness/steps.ts';
import { WorldFile } from '../../support/harness/world.ts';
import { RECORD } from '../../support/switches.ts';

const SHOW = /<!-- show\n([\s\S]*?)-->\n(?:\n?```console\n[\s\S]*?\n```\n)?/g;
const ONLY = /^only \/(.*?)\/(?: until \/(.*)\/)?$/;
const REPLY = /^reply \/(.*)\/(?: (.+))?$/;
const POLL = /^poll (\d+)$/;
const LOG_TIME = /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d (?=\w+:)/;
const COLUMNS = 80;
const FOLDER = join('test', 'integration', 'docs', 'runbook');
const SECRETS: Readonly<Record<string, string>> = { SERVER: `http://${NTFY_HOST}` };

/** A command or a notification, as a reader sees it. */
interface Shown {
  readonly title: string;
  readonly lines: string[];
}

type Reply = readonly [question: RegExp, answer: string];

export interface OpenStage {
  readonly stage: Stage;
  readonly shown: Shown[];
  /** The answers for the next command, which then has a terminal. */
  readonly replies: Reply[];
}

/** An owner who gives these replies and presses Enter otherwise. Shows each prompt as a terminal does. */
function ownerWith(replies: readonly Reply[], say: (text: string) => void): Prompter {
  const asked = new Set<string>();
  const answer = (prompt: string, echo: boolean): string => {
    assert.ok(!asked.has(prompt), `the reply was not accepted: ${prompt}`);
    asked.add(prompt);
    const [, text = ''] = replies.find(([question]) => question.test(prompt)) ?? [];
    say(echo ? `${prompt} ${text}` : prompt);
    return SECRETS[text] ?? text;
  };
  return {
    ask: (question, fallback) =>
      Promise.resolve(
        answer(fallback === undefined ? question : `${question} [${fallback}]`, true) || (fallback ?? ''),
      ),
    secret: (question) => Promise.resolve(answer(question, false)),
    confirm: (question) => Promise.resolve(answer(`${question} [yes/no]`, true) === 'yes'),
  };
}

/** A lab with the world of this directory. If that has no inventory, `init` must write one. */
export function openStage(directory = FOLDER): OpenStage {
  const world = WorldFile.parse(parse(readFileSync(join(directory, 'world.yaml'), 'utf8')));
  const isNew = !existsSync(join(directory, 'inventory.yaml'));
  const stage = new Stage(world, {
    inventory: isNew ? '' : withBlocks(readFileSync(join(directory, 'inventory.yaml'), 'utf8')),
  });
  const inventory = join(stage.folder, 'inventory', 'home.yaml');
  if (isNew) {
    rmSync(inventory);
    stage.certificatesEnd = Date.UTC(2028, 10, 1);
    stage.ntfy.onReceived = ({ actions }) => {
      if (actions.some(({ label }) => label === 'Test button')) stage.ntfy.press(/Test button/);
    };
  }
  stage.verbose = false;
  const shown: Shown[] = [];
  const replies: Reply[] = [];
  stage.program = (start) => {
    const words = start.argv.slice(0, start.argv.indexOf('--inventory'));
    const lines: string[] = [];
    const command = words.map((word) => (word.includes(' ') ? `"${word}"` : word)).join(' ');
    shown.push({ title: `$ proxwarden ${command}`, lines });
    const say = (text: string): void =>
      void lines.push(...text.replaceAll(`${stage.folder}/`, '').split('\n'));
    const io = {
      ...start.io,
      out: (text: string): void => {
        say(text);
        start.io.out(text);
      },
      err: (text: string): void => {
        say(text);
        start.io.err(text);
      },
      columns: COLUMNS,
    };
    const runtime = { ...start.runtime, env: { ...start.runtime.env, SUDO_USER: 'root' } };
    const owner = replies.length === 0 ? null : ownerWith(replies.splice(0), say);
    return (world.onNodes ? here : plain)({
      ...start,
      io,
      runtime,
      asker: owner === null ? start.asker : () => owner,
    });
  };
  return { stage, shown, replies };
}

/** The lines that match and come before `until`, with `…` for each gap. Fails if none matches, or `until` never does. */
export function trimmed(lines: readonly string[], only: RegExp, until: RegExp | null): string[] {
  const end = until === null ? lines.length : lines.findIndex((line) => until.test(line));
  const kept = lines.map((line, index) => (index < end && only.test(line) ? line : '…'));
  if (kept.every((line) => line === '…')) throw new Error(`${only} selects nothing of:\n${lines.join('\n')}`);
  return kept.filter((line, index) => line !== '…' || kept[index - 1] !== '…');
}

/** The newest notification on the phone, with its buttons in brackets. */
function onThePhone({ ntfy }: Stage): Shown {
  const last = ntfy.received.at(-1);
  assert.ok(last !== undefined, 'the phone has received nothing');
  const buttons = last.actions.map(({ label }) => `[ ${label} ]`);
  return { title: `(phone) ${last.title}`, lines: [...last.message.split('\n'), ...buttons] };
}

/** `poll 3` runs the service on all nodes for three minutes. Any other step is that of a scenario. */
async function perform(stage: Stage, step: string): Promise<void> {
  const [, minutes] = POLL.exec(step) ?? [];
  if (minutes === undefined) return carryOut(stage, step);
  const { who, network } = stage;
  for (const each of [`cron on ${[...network.nodes.values()].join(' ')}, ${minutes} times`, 'join', 'join'])
    await carryOut(stage, each);
  stage.who = who;
}

/** Executes the steps of one comment, and returns what its `run` and `phone` steps show. */
export async function transcriptOf(
  steps: readonly string[],
  { stage, shown, replies }: OpenStage,
): Promise<Shown[]> {
  const transcript: Shown[] = [];
  for (const step of steps) {
    const [, only, until] = ONLY.exec(step) ?? [];
    const [, question, answer = ''] = REPLY.exec(step) ?? [];
    if (only !== undefined) {
      const { title, lines } = transcript.pop() ?? { title: '', lines: [] };
      const end = until === undefined ? null : new RegExp(until);
      transcript.push({ title, lines: trimmed(lines, new RegExp(only), end) });
    } else if (question !== undefined) replies.push([new RegExp(question), answer]);
    else if (step === 'phone') transcript.push(onThePhone(stage));
    else {
      shown.length = 0;
      await perform(stage, step).catch((error: unknown) => {
        const log = stage.finish().split('\n').slice(-60).join('\n');
        throw new Error(`step "${step}" failed:\n${log}`, { cause: error });
      });
      await stage.run(stage.settled());
      stage.check();
      if (!step.startsWith('run ')) continue;
      if (stage.exit === 2) throw new Error(`"${step}" is invalid: ${shown[0]?.lines.join(' ') ?? ''}`);
      for (const { title, lines } of shown)
        transcript.push({ title, lines: lines.map((line) => line.replace(LOG_TIME, '').trimEnd()) });
    }
  }
  return transcript;
}

/** Returns the text with the commands' real output, all from one lab. Rejects if a step fails. */
export async function executed(
  text: string,
  directory = FOLDER,
  prepare?: (lab: OpenStage) => Promise<void>,
): Promise<string> {
  const lab = openStage(directory);
  try {
    await prepare?.(lab);
    let [result, last] = ['', 0];
    for (const { 0: whole, 1: comment = '', index } of text.matchAll(SHOW)) {
      const steps = z.array(z.string()).parse(parse(comment));
      const transcript = await transcriptOf(steps, lab);
      const blocks = transcript.map(
        ({ title, lines }) => `${title}\n${wrapLines(lines.join('\n'), COLUMNS, true)}`,
      );
      result += `${text.slice(last, index)}<!-- show\n${comment}-->\n\n\`\`\`console\n${blocks.join('\n\n')}\n\`\`\`\n`;
      last = index + whole.length;
    }
    return result + text.slice(last);
  } finally {
    lab.stage.close();
  }
}

/** Compares a page with its executed text, or rewrites it if `RECORD` is 1. */
export function assertCurrent(file: string, wanted: string): void {
  assert.ok(wanted.split('\n$ proxwarden ').length > 1, 'the page shows commands');
  if (RECORD) writeFileSync(file, wanted);
  else assert.equal(readFileSync(file, 'utf8'), wanted, 'run it with RECORD=1');
}
