/** Executes the commands of a document: the steps in its comments happen in a lab, and the output goes below them. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import * as z from 'zod';
import { wrapLines } from '../../lib/tell/formats/wrap.ts';
import { readInventory } from '../scenarios/harness/inventory.ts';
import { plain } from '../scenarios/harness/programs.ts';
import { Stage } from '../scenarios/harness/stage.ts';
import { carryOut } from '../scenarios/harness/steps.ts';
import { WorldFile } from '../scenarios/harness/world.ts';

const SHOW = /<!-- show\n([\s\S]*?)-->\n(?:\n?```console\n[\s\S]*?\n```\n)?/g;
const ONLY = /^only \/(.*?)\/(?: until \/(.*)\/)?$/;
const LOG_TIME = /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d (?=\w+:)/;
const COLUMNS = 80;
const FOLDER = join('test', 'docs', 'runbook');

/** A command and its output, as a reader sees them. */
interface Shown {
  readonly command: string;
  readonly lines: string[];
}

interface OpenStage {
  readonly stage: Stage;
  readonly shown: Shown[];
}

/** A lab with the world and the inventory of this directory. */
export function openStage(directory = FOLDER): OpenStage {
  const read = (name: string): string => readFileSync(join(directory, name), 'utf8');
  const stage = new Stage(WorldFile.parse(parse(read('world.yaml'))), {
    inventory: readInventory(directory),
  });
  stage.verbose = false;
  const shown: Shown[] = [];
  stage.program = (start) => {
    const words = start.argv.slice(0, start.argv.indexOf('--inventory'));
    const lines: string[] = [];
    shown.push({ command: words.map((word) => (word.includes(' ') ? `"${word}"` : word)).join(' '), lines });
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
    return plain({ ...start, io, runtime });
  };
  return { stage, shown };
}

/** The lines that match and come before `until`, with `…` for each gap. Fails if none matches, or `until` never does. */
function trimmed(lines: readonly string[], only: RegExp, until: RegExp | null): string[] {
  const end = until === null ? lines.length : lines.findIndex((line) => until.test(line));
  const kept = lines.map((line, index) => (index < end && only.test(line) ? line : '…'));
  if (kept.every((line) => line === '…')) throw new Error(`${only} selects nothing of:\n${lines.join('\n')}`);
  return kept.filter((line, index) => line !== '…' || kept[index - 1] !== '…');
}

/** Executes the steps of one comment, and returns its `run` steps as a terminal shows them. */
async function transcriptOf(steps: readonly string[], { stage, shown }: OpenStage): Promise<Shown[]> {
  const transcript: Shown[] = [];
  for (const step of steps) {
    const [, only, until] = ONLY.exec(step) ?? [];
    if (only !== undefined) {
      const { command, lines } = transcript.pop() ?? { command: '', lines: [] };
      const end = until === undefined ? null : new RegExp(until);
      transcript.push({ command, lines: trimmed(lines, new RegExp(only), end) });
      continue;
    }
    shown.length = 0;
    await carryOut(stage, step).catch((error: unknown) => {
      const log = stage.finish().split('\n').slice(-60).join('\n');
      throw new Error(`step "${step}" failed:\n${log}`, { cause: error });
    });
    await stage.run(stage.settled());
    stage.check();
    if (!step.startsWith('run ')) continue;
    if (stage.exit === 2) throw new Error(`"${step}" is invalid: ${shown[0]?.lines.join(' ') ?? ''}`);
    for (const { command, lines } of shown)
      transcript.push({ command, lines: lines.map((line) => line.replace(LOG_TIME, '').trimEnd()) });
  }
  return transcript;
}

/** Returns the document with the commands' real output. Each `##` section has its own lab. Rejects if a step fails. */
export async function executed(text: string): Promise<{ readonly text: string; readonly commands: number }> {
  let result = '';
  let commands = 0;
  for (const section of text.split(/(?=^## )/m)) {
    const lab = openStage();
    try {
      let last = 0;
      for (const { 0: whole, 1: steps = '', index } of section.matchAll(SHOW)) {
        const transcript = await transcriptOf(z.array(z.string()).parse(parse(steps)), lab);
        const blocks = transcript.map(
          ({ command, lines }) => `$ proxwarden ${command}\n${wrapLines(lines.join('\n'), COLUMNS, true)}`,
        );
        result += `${section.slice(last, index)}<!-- show\n${steps}-->\n\n\`\`\`console\n${blocks.join('\n\n')}\n\`\`\`\n`;
        last = index + whole.length;
        commands += transcript.length;
      }
      result += section.slice(last);
    } finally {
      lab.stage.close();
    }
  }
  return { text: result, commands };
}
