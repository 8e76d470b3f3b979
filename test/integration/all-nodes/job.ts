/** Runs `proxwarden ci failover` on a node of the lab. Its child processes pass their command lines to the stage. */

import { once } from 'node:events';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import * as z from 'zod';
import { main } from '../../../lib/cli/main.ts';
import { COMMANDS } from '../../../scripts/commands.ts';
import { runtimeOf } from '../../support/harness/machine.ts';
import { ON_CLUSTER } from '../../support/harness/runner-machines.ts';
import { runners } from '../../support/harness/runner.ts';
import type { Stage } from '../../support/harness/stage.ts';

/** Takes the place of the program, since only this process has the virtual clock and the nodes' /etc/pve. */
const RELAY = `
const socket = require('node:net').connect(__dirname + '/socket').end(JSON.stringify(process.argv.slice(2)));
require('node:stream/consumers').json(socket).then(({ stdout, stderr, code }) => {
  process.stdout.write(stdout);
  process.stderr.write(stderr);
  process.exitCode = code ?? 137;
});`;

export interface JobResult {
  readonly code: number;
  readonly log: string;
  /** The ID in the job's outputs. */
  readonly plan: string | undefined;
}

/** `inputs`: the workflow's variables, such as NODE. */
export async function failoverJob(
  stage: Stage,
  node: string,
  inputs: Readonly<Record<string, string>>,
): Promise<JobResult> {
  const folder = mkdtempSync(join(stage.folder, 'job-'));
  const file = (name: string, content: string): string => {
    writeFileSync(join(folder, name), content);
    return join(folder, name);
  };
  const variables = {
    PATH: process.env['PATH'] ?? '',
    GITHUB_EVENT_PATH: file('event', '{}'),
    GITHUB_OUTPUT: file('output', ''),
    GITHUB_ACTOR: 'anna',
    PROXWARDEN_INVENTORY: join(stage.folder, 'inventory'),
    PROXWARDEN_STATE: ON_CLUSTER,
    MODE: 'emergency',
    REASON: 'power supply',
    ...inputs,
  };
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    const request = text(socket.iterator({ destroyOnReturn: false }));
    void request.then(async (words) => socket.end(await runCommand(stage, node, words)));
  });
  await once(server.listen(join(folder, 'socket')), 'listening');
  const lines: string[] = [];
  const print = (line: string): void => void lines.push(line);
  const runner = stage.machines.runner(node, { command: 'ci failover' });
  const [program = ''] = process.argv.splice(1, 1, file('relay.cjs', RELAY));
  try {
    const code = await runners.run(runner, () =>
      main(['ci', 'failover'], COMMANDS, {
        runtime: runtimeOf(stage, runner, () => undefined, variables),
        io: { out: print, err: print, tty: false, columns: 1000 },
        signal: new AbortController().signal,
        cwd: folder,
      }),
    );
    const plan = /^emergency=(\w+)$/m.exec(readFileSync(variables.GITHUB_OUTPUT, 'utf8'))?.[1];
    return { code, log: lines.join('\n'), plan };
  } finally {
    process.argv[1] = program;
    server.close();
  }
}

async function runCommand(stage: Stage, node: string, request: string): Promise<string> {
  const { program } = stage;
  const printed = { stdout: '', stderr: '' };
  const out = (line: string): void => void (printed.stdout += `${line}\n`);
  const err = (line: string): void => void (printed.stderr += `${line}\n`);
  stage.who = node;
  stage.program = (start) => program({ ...start, io: { ...start.io, out, err } });
  try {
    await stage.command(z.array(z.string()).parse(JSON.parse(request)));
  } finally {
    stage.program = program;
  }
  return JSON.stringify({ ...printed, code: stage.exit });
}
