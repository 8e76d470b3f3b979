/** `proxwarden demo`: recovers a failed service and a failed node in a temporary lab. */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Commands, Invocation } from '../../cli/command.ts';
import { main } from '../../cli/main.ts';
import { printOut } from '../../cli/terminal/print.ts';
import { EXIT, FailedError, type ExitCode } from '../../util/errors.ts';
import { labUp, type RunningLab } from '../control/control.ts';
import { programIn } from '../control/greeting.ts';
import { writeExample } from '../control/inventory.ts';
import { DEFAULT_TOPOLOGY } from '../control/topology.ts';
import { EXAMPLE } from './lab.ts';

/** How much faster than a real cluster the lab runs here: corosync's 8 s become 1 s. */
const SPEED = 8;
/**
 * A request to a failed node takes several seconds, and runs more than three intervals apart would not count as
 * consecutive.
 */
const INTERVAL_SECONDS = 4;
/** The node that fails, and its only guest. */
const [NODE, GUEST] = ['pve2', 'db'];
/** The guest whose service fails, and its node. */
const [SERVICE, SERVICE_NODE] = ['web', 'pve1'];

/** `root` is the package directory, which contains the example inventory. */
export async function runDemo(invocation: Invocation, commands: Commands, root: string): Promise<ExitCode> {
  const folder = mkdtempSync(join(tmpdir(), 'proxwarden-demo-'));
  const dir = join(folder, 'inventory');
  const lab = await startLab(dir, root, invocation);
  try {
    return await tellStory(lab, { dir, state: join(folder, 'state'), invocation, commands });
  } finally {
    await lab.close();
    rmSync(folder, { recursive: true, force: true });
  }
}

interface Stage {
  readonly dir: string;
  readonly state: string;
  readonly invocation: Invocation;
  readonly commands: Commands;
}

/** The story fits 80 lines. So one guest fails at a time, and only the two moves are shown step by step. */
async function tellStory({ lab }: RunningLab, stage: Stage): Promise<ExitCode> {
  const { io, runtime, signal } = stage.invocation;
  const scene = (text: string): void =>
    printOut(io, `── ${text} ${'─'.repeat(Math.max(0, Math.min(io.columns, 80) - text.length - 4))}`);
  const run = (line: string, wanted: ExitCode): Promise<void> => runCommand(stage, line, wanted, 'result');

  scene('A simulated cluster: three nodes, four containers and one VM');
  await run('check-and-failover', EXIT.ok);

  const recover = async (): Promise<void> => {
    await run('check-and-failover', EXIT.unhealthy);
    await runtime.clock.sleep(INTERVAL_SECONDS * 600, signal);
    await runCommand(stage, 'check-and-failover', EXIT.ok, 'steps');
  };

  scene(`The service of ${SERVICE} fails. The guest is backed up and restored elsewhere`);
  lab.breakService(SERVICE, SERVICE_NODE);
  await runtime.clock.sleep(INTERVAL_SECONDS * 500, signal);
  await recover();

  scene(`${NODE} loses power. It is fenced, and ${GUEST} is restored from its last backup`);
  lab.kill(NODE);
  await runtime.clock.sleep(10_000 / SPEED, signal);
  await recover();

  const { violations } = lab;
  io.out(
    violations.length === 0
      ? '\nNo split-brain: no guest ever ran twice at the same time.'
      : violations.map((v) => `VIOLATION: ${v.text}`).join('\n'),
  );
  const typed = programIn(runtime.env);
  printOut(
    io,
    `To try it yourself, run \`${typed} lab up --background\`, then \`${typed} check --inventory ${EXAMPLE}\`.`,
  );
  return violations.length === 0 ? EXIT.ok : EXIT.failed;
}

/** Throws FailedError if the command exits with another code than `wanted`. Warnings and errors are always shown. */
async function runCommand(
  { dir, state, invocation, commands }: Stage,
  line: string,
  wanted: ExitCode,
  shown: 'result' | 'steps',
): Promise<void> {
  const { io, signal } = invocation;
  signal.throwIfAborted();
  io.out(`$ proxwarden ${line}`);
  const words = [...line.split(' '), '--inventory', dir, '--state', state];
  // Without a terminal, a command prints its result instead of drawing the steps.
  const plain = { ...io, tty: false, out: (text: string) => printOut(io, text) };
  const code = await (shown === 'steps'
    ? main(words, commands, invocation)
    : main([...words, '--log-level', 'warn'], commands, { ...invocation, io: plain }));
  if (code !== wanted)
    throw new FailedError(`the demo failed: \`${line}\` exited with ${code} instead of ${wanted}`);
}

/** Starts the lab at the first base whose ports are all free. The ports are below the system's ephemeral range. */
async function startLab(dir: string, root: string, { runtime }: Invocation): Promise<RunningLab> {
  const first = Number.parseInt(runtime.randomHex(2), 16);
  for (let attempt = 0; ; attempt += 1) {
    const portBase = 20_000 + ((first + attempt) % 100) * 100;
    writeExample({ dir, portBase, shape: DEFAULT_TOPOLOGY }, root);
    const file = join(dir, 'home.yaml');
    writeFileSync(
      file,
      readFileSync(file, 'utf8')
        .replace('interval: 10s', `interval: ${INTERVAL_SECONDS}s`)
        .replace('failureThreshold: 3', 'failureThreshold: 2')
        // Otherwise the first guest's recovery would be reported in the second one's scene.
        .replace('recoveryThreshold: 2', 'recoveryThreshold: 1')
        // A restart that does not help would take two minutes.
        .replace('    auto: true', '    restart: 0\n    auto: true'),
    );
    try {
      return await labUp({ dir, speed: SPEED, portBase });
    } catch (error) {
      // Another program is using one of these ports.
      if (!(error instanceof FailedError) || attempt >= 20) throw error;
    }
  }
}
