/** `proxwarden demo`: runs a complete failover in a temporary lab. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Invocation } from '../../cli/command.ts';
import { main, type Commands } from '../../cli/main.ts';
import { printOut } from '../../cli/terminal/print.ts';
import { EXIT, FailedError, type ExitCode } from '../../util/errors.ts';
import { programIn } from '../control/greeting.ts';
import { writeExample } from '../control/inventory.ts';
import { DEFAULT_TOPOLOGY } from '../control/topology.ts';
import type { RunningLab } from '../control/control.ts';
import { openOperations } from '../../state/operations.ts';
import { table } from '../../tell/formats/tables.ts';
import { formatDuration } from '../../util/units.ts';

/** How much faster than a real cluster the lab runs here: corosync's 8 s become 2 s, a boot 3 s. */
const SPEED = 4;
/**
 * A request to a failed node takes several seconds, and runs more than three intervals apart would not count as
 * consecutive.
 */
const INTERVAL_SECONDS = 4;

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

async function tellStory({ lab }: RunningLab, stage: Stage): Promise<ExitCode> {
  const { io, runtime, signal } = stage.invocation;
  const scene = (text: string): void =>
    printOut(io, `\n── ${text} ${'─'.repeat(Math.max(0, Math.min(io.columns, 100) - text.length - 4))}`);
  const run = async (...words: string[]): Promise<ExitCode> => {
    signal.throwIfAborted();
    io.out(`$ proxwarden ${words.join(' ')}`);
    return main(
      [...words, '--inventory', stage.dir, '--state', stage.state],
      stage.commands,
      stage.invocation,
    );
  };
  const expect = (what: string, got: ExitCode, ...wanted: ExitCode[]): void => {
    if (!wanted.includes(got))
      throw new FailedError(`the demo failed: ${what} exited with ${got} instead of ${wanted.join(' or ')}`);
  };

  scene('A healthy Proxmox VE 9.1 cluster: three nodes, four containers and one VM');
  expect('check-and-failover', await run('check-and-failover'), EXIT.ok);
  expect('check', await run('check'), EXIT.ok);

  scene('Node pve1 loses power. It was running dns, web and homeassistant');
  lab.kill('pve1');
  const killedAt = runtime.clock.now();
  await runtime.clock.sleep((10_000 / SPEED) | 0, signal);

  scene('Cron runs check-and-failover; a failover needs three consecutive failures');
  let code: ExitCode = EXIT.ok;
  for (let n = 1; n <= 3; n += 1) {
    code = await run('check-and-failover');
    if (n < 3) {
      expect(`run ${n}`, code, EXIT.unhealthy);
      await runtime.clock.sleep(INTERVAL_SECONDS * 600, signal);
    }
  }
  expect('the failover', code, EXIT.ok);

  scene('The services are up again on other nodes');
  await runtime.clock.sleep(INTERVAL_SECONDS * 600, signal);
  expect('check', await run('check'), EXIT.ok);

  scene('pve1 is powered on again, with the originals still on its disk');
  lab.revive('pve1');
  await waitUntil(stage.invocation, () => lab.status().nodes.every((n) => n.api));
  await runtime.clock.sleep((14_000 / SPEED) | 0, signal);
  expect('check-and-failover', await run('check-and-failover'), EXIT.ok);
  expect('status', await run('status'), EXIT.ok);

  scene('Timeline');
  io.out(timeline(stage, killedAt));
  const violations = lab.violations;
  io.out(
    violations.length === 0
      ? '\nNo split-brain: no guest ever ran twice at the same time.'
      : violations.map((v) => `VIOLATION: ${v.text}`).join('\n'),
  );
  const typed = programIn(runtime.env);
  printOut(io, `To try it yourself, run \`${typed} lab up --background\`, then \`${typed} status --watch\`.`);
  return violations.length === 0 ? EXIT.ok : EXIT.failed;
}

function timeline({ state, invocation }: Stage, killedAt: number): string {
  const { operations } = openOperations(state, { clock: invocation.runtime.clock }).list();
  const after = (at: number | null | undefined): string =>
    at == null ? '-' : `+${((at - killedAt) / 1000).toFixed(1)} s`;
  const rows = operations
    .filter((op) => op.kind === 'failover')
    .map((op) => [
      op.container,
      after(op.data.detectedAt),
      after(op.createdAt),
      after(op.steps.find((s) => s.name.startsWith('restore') && s.status === 'done')?.endedAt),
      after(op.data.verifiedAt),
      op.data.backupAt === null ? '-' : formatDuration(killedAt - op.data.backupAt),
      `${op.action?.from.node ?? '?'}/${op.action?.from.vmid ?? '?'} → ${op.data.target?.node ?? '?'}/${op.data.live?.vmid ?? '?'}`,
    ]);
  return table(
    ['GUEST', 'DETECTED', 'DECIDED', 'RESTORED', 'VERIFIED', 'DATA LOSS', 'MOVED'],
    rows,
    invocation.io.columns,
    ['DECIDED'],
  );
}

async function waitUntil({ runtime, signal }: Invocation, done: () => boolean): Promise<void> {
  const until = runtime.clock.now() + 30_000;
  while (!done()) {
    if (runtime.clock.now() > until)
      throw new FailedError('the demo failed: the node did not come back online');
    await runtime.clock.sleep(100, signal);
  }
}

/** Starts the lab at the first base whose ports are all free. The ports are below the system's ephemeral range. */
export async function startLab(dir: string, root: string, { runtime }: Invocation): Promise<RunningLab> {
  const { labUp } = await import('../control/control.ts');
  const first = Number.parseInt(runtime.randomHex(2), 16);
  for (let attempt = 0; ; attempt += 1) {
    const portBase = 20_000 + ((first + attempt) % 100) * 100;
    writeExample({ dir, portBase, shape: DEFAULT_TOPOLOGY }, root);
    const file = join(dir, 'home.yaml');
    writeFileSync(
      file,
      readFileSync(file, 'utf8').replace('interval: 10s', `interval: ${INTERVAL_SECONDS}s`),
    );
    try {
      return await labUp({ dir, speed: SPEED, portBase });
    } catch (error) {
      // Another program is using one of these ports.
      if (!(error instanceof FailedError) || attempt >= 20) throw error;
    }
  }
}
