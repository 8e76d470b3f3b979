/**
 * Runs the commands that ProxWarden advises: each `→ … \`proxwarden …\`` in a scenario's log is run where it was shown, in a
 * lab that has had the same events. Advice with the same gate and commands is tried once; with SOAK=1, each wording is.
 */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { parse, stringify } from 'yaml';
import * as z from 'zod';
import { takeArmed } from '../support/harness/armed.ts';
import { selectedScenarios } from '../support/harness/names.ts';
import { here } from '../support/harness/programs.ts';
import { Recordings } from '../support/harness/recording.ts';
import { loadScenario } from '../support/harness/scenario.ts';
import { Stage } from '../support/harness/stage.ts';
import { carryOut } from '../support/harness/steps.ts';
import { SOAK } from '../support/switches.ts';

/** The codes of InputError and BlockedError: the command refuses, whatever the world is like. */
const REFUSED = [2, 4];
/** These commands report their findings with their exit code, too. */
const REPORTING = /^proxwarden (check|status|doctor|decide|validate|audit|report)/;
/** The dry run that a stale plan advises exits with 4 when it reports what blocks the failover now. */
const BLOCKED_DRY_RUN = /^proxwarden failover .*--dry-run$/;

/** The service recovered while the command that gave the advice was still running. */
const NEEDLESS = / is healthy \(/;

interface Advice {
  readonly scenario: string;
  readonly text: string;
}

/** Removes the parts of an advice that differ from one place to the next. */
function kindOf(text: string): string {
  return text
    .replaceAll(/backup-of-\d+\([^)]*\)|vzdump-lxc-\S+?\.tar\.zst/g, 'BACKUP')
    .replaceAll(/op#\d+|op-\d{8}T\d{6}-[0-9a-f]{6}/g, 'OP')
    .replaceAll(/< [^`]+/g, '< FILE')
    .replaceAll(/\(\S+\.yaml:/g, '(FILE:')
    .replaceAll(/plan#\d+|\b[0-9a-f]{12}\b/g, 'PLAN')
    .replaceAll(
      /`proxwarden (maintenance end|backup (?:list|prune)|[a-z-]+) [a-z][\w-]*/g,
      '`proxwarden $1 NAME',
    )
    .replaceAll(/\d+/g, '0');
}

/**
 * The commands to run, without those that have placeholders, or that the advice itself calls blocked. `init` needs root's
 * password, `install` and `uninstall` would change this machine, and `notify test` needs a target that the reader
 * adds first; test/integration/cli/ and test/e2e/ run those.
 */
function commandsIn(text: string): string[] {
  return [...text.matchAll(/`(proxwarden [^`]+)`(?!, which is blocked)/g)].flatMap(([, command = '']) =>
    /\b[A-Z]{2,}\b|^proxwarden (init|install|uninstall|notify test)\b/.test(command) ? [] : [command],
  );
}

function sampleKeyOf(text: string): string {
  const [gate] = text.split(' ');
  return kindOf(SOAK ? text : [gate, ...commandsIn(text).map((command) => `\`${command}\``)].join(' '));
}

/** Advice like `retry → wait, or run …`, with the gate that is in the way, if one is named. */
function advicesIn(said: string): string[] {
  return [...said.matchAll(/(?:(?:wait|blocked): (\w+): .*)?→ (.*)/g)].flatMap(
    ([, gate = 'told', text = '']) => (commandsIn(text).length > 0 ? [`${gate} → ${text}`] : []),
  );
}

/** The advice in a scenario's log, each with the length of the story before it. */
function shownIn(scenario: string, log: string): (Advice & { readonly at: number })[] {
  const steps = loadScenario(scenario).file('steps.yaml');
  // If other commands are still running, the moment of the advice is ambiguous.
  if (/^- '?(cron on .*|run .* &'?|cron .*--detach)$/m.test(steps)) return [];
  return log.split('\n').flatMap((line, at) => advicesIn(line).map((text) => ({ scenario, text, at })));
}

describe('advised commands are accepted', () => {
  const kinds = new Map<string, Advice>();
  const recordings = new Recordings();
  const shown = selectedScenarios().flatMap((name) => shownIn(name, recordings.log(name)));
  for (const { scenario, text } of shown.toSorted((a, b) => a.at - b.at))
    if (!kinds.has(sampleKeyOf(text))) kinds.set(sampleKeyOf(text), { scenario, text });
  for (const advice of kinds.values())
    test(`${advice.scenario}: ${advice.text}`, async () => assert.equal(await typed(advice), ''));
});

/** Plays the story up to the advice, and runs its commands. Resolves to the refusals with their reasons; empty: there are none. */
async function typed({ scenario: name, text }: Advice): Promise<string> {
  const scenario = loadScenario(name);
  const stage = new Stage(scenario.world, {
    inventory: scenario.inventory,
    scenario,
  });
  let real: string | undefined;
  const arrived = new Error('arrived');
  stage.program = async (start) => {
    const hear = (say: (line: string) => void) => (line: string) => {
      real ??= advicesIn(line).find((advice) => kindOf(advice) === kindOf(text));
      say(line);
    };
    const code = await here({
      ...start,
      io: {
        ...start.io,
        out: hear((line) => start.io.out(line)),
        err: hear((line) => start.io.err(line)),
      },
    });
    // The advised command has to come before the next event of the story.
    if (real !== undefined) throw arrived;
    return code;
  };
  try {
    for (const step of scenario.steps) {
      await carryOut(stage, step).catch((error: unknown) => {
        if (error !== arrived) throw error;
      });
      if (real !== undefined) break;
    }
    if (real === undefined) return 'the advice was not shown again';
    stage.program = here;
    if (real.includes('`- manual`')) takeWords(stage, real);
    // Where the advice says to remove the cause first, or to wait until it is gone, the operator does.
    if (/check the load|and `proxwarden unpause`|once \S+ responds, run `proxwarden failback/.test(real))
      await carryOut(stage, 'no faults');
    if (name === 'unique-volume-shared' && real.includes('→ once that is fixed'))
      await carryOut(stage, 'api PUT /nodes/pve1/lxc/105/config delete=mp0');
    // A node that misreads every archive can restore nothing, whereas this advice is about one bad archive.
    if (name === 'failback-archive-fails' && real.includes('→ repeat the failback'))
      await carryOut(stage, 'pve1 reads archives rightly');
    // The originals of an unplugged node run until the operator stops them at its console.
    if (real.includes('unplug its network cable')) await carryOut(stage, 'two copies may run');
    const [, survivor] = /then run `pvecm expected 1` on (\w+)/.exec(real) ?? [];
    if (survivor !== undefined)
      for (const step of [`pvecm expected 1 on ${survivor}`, 'wait 15s']) await carryOut(stage, step);
    // The warnings of the daily check refer to doctor for details.
    const isPrediction = commandsIn(real).includes('proxwarden doctor');
    for (const line of commandsIn(real)) {
      // This advice is for a failure that has not happened, and a node that responds can't be confirmed off.
      if (isPrediction && /^proxwarden (?:fence|failover --node) /.test(line)) continue;
      // `failover` asks whether a node is powered off where that proof is missing.
      if (line.startsWith('proxwarden failover ')) stage.answers.push('yes', 'yes');
      const [, command = '', ...words] = line.split(' ');
      // `cleanup` asks for the guest's name before it deletes.
      if (command === 'cleanup') stage.answers.push(words[0] ?? '');
      await stage.command([command, ...words]);
      stage.answers.length = 0;
      const isRefused = stage.exit === null || REFUSED.includes(stage.exit);
      const isReport = REPORTING.test(line) || (stage.exit === 4 && BLOCKED_DRY_RUN.test(line));
      if (isRefused && !isReport && !NEEDLESS.test(stage.log.recent())) return stage.log.recent();
      if (line.startsWith('proxwarden fence on ')) await carryOut(stage, 'wait 60s');
      if (real.includes(`${line}\`, wait 30 s`)) await carryOut(stage, 'wait 30s');
    }
    return '';
  } finally {
    // The story ends at its advice. The scenario itself shows that its faults fire.
    takeArmed();
    stage.close();
  }
}

const Cluster = z.looseObject({
  cluster: z.string().optional(),
  nodes: z
    .record(z.string(), z.looseObject({ fence: z.array(z.unknown()).optional() }).nullable())
    .optional(),
});

/** Adds `- manual` to the fences of the named nodes, as an operator would. */
function takeWords(stage: Stage, text: string): void {
  const folder = join(stage.folder, 'inventory');
  const named = [...text.matchAll(/(?:fence confirm|failover --node) (?:(\S+)\/)?([\w-]+)/g)];
  for (const file of readdirSync(folder).filter((name) => name.endsWith('.yaml'))) {
    const path = join(folder, file);
    const document = Cluster.parse(parse(readFileSync(path, 'utf8')));
    for (const [, cluster = document.cluster, node = ''] of named) {
      if (document.cluster !== cluster) continue;
      const nodes = (document.nodes ??= {});
      const { fence = [], ...rest } = nodes[node] ?? {};
      nodes[node] = { ...rest, fence: [...fence, 'manual'] };
    }
    writeFileSync(path, stringify(document));
  }
}
