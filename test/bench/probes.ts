/** Measures one `check` with many checks, half TCP and half HTTP, and then one in which some checks time out. */
import { spawn, type ChildProcess } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { systemClock } from '../../lib/util/clock.ts';
import { inTurn, missing, PROXWARDEN, timed, wallOf } from './child.ts';
import { containersOf } from './fleet.ts';
import { ms, type Bench, type Measure } from './measure.ts';
import { openStage, type Stage } from './peers.ts';

const EXPORTER = 'prometheus-blackbox-exporter';
/** How many checks `check` runs concurrently (prober.ts). */
const CONCURRENCY = 256;
const EXPORTER_LIMIT =
  'A third of the time is spent outside the checks: starting Node.js, reading the inventory, the cluster and the state, and evaluating the health of each guest.';
const HANGING_LIMIT =
  'After the checks time out, ProxWarden reads the config of each failing guest and the tasks of its node.';

const MODULES = `modules:
  http: { prober: http, timeout: 5s, http: { preferred_ip_protocol: ip4 } }
  tcp: { prober: tcp, timeout: 5s, tcp: { preferred_ip_protocol: ip4 } }
`;

export const probes: Bench = async ({ quick }) => {
  const measures: Measure[] = [];
  if (missing(EXPORTER).length > 0) console.error(`  no comparison: ${EXPORTER} not installed`);
  else measures.push(await compare(quick ? 100 : 1_000, quick ? 1 : 9));
  measures.push(await hanging(quick));
  return measures;
};

/** A fleet with two nodes, so that the checks are almost all of the work. */
function fleetOf(count: number) {
  return { clusters: 1, nodes: 2, containers: count / 2, checks: ['tcp', 'http'] } as const;
}

async function compare(count: number, rounds: number): Promise<Measure> {
  const fleet = fleetOf(count);
  const stage = await openStage(fleet);
  const exporter = await startExporter(stage).catch((error: unknown) => {
    stage.stop();
    throw error;
  });
  try {
    const targets = containersOf(fleet).flatMap(({ host }) =>
      fleet.checks.map((kind) => `${kind} ${host} ${stage.targets[kind]}\n`),
    );
    const file = join(stage.folder, 'targets');
    writeFileSync(file, targets.join(''));
    const here = dirname(fileURLToPath(import.meta.url));
    const client = [process.execPath, join(here, 'ask-exporter.js'), exporter.url, String(CONCURRENCY)];
    const askExporter = async () => {
      const ran = await timed(['sh', '-c', 'exec "$@" <"$0"', file, ...client]);
      if (!ran.stdout.includes(`${count} of ${count}`))
        throw new Error(`not all targets responded: ${ran.stdout}`);
      return ran;
    };
    await cronHasRun(stage);
    const [ours, theirs] = await inTurn(rounds, [
      () => timed([...PROXWARDEN, 'check', ...stage.flags]),
      askExporter,
    ]);
    return {
      what: `\`check\` with ${count.toLocaleString('en')} TCP and HTTP checks: time`,
      against: `Prometheus blackbox exporter with keep-alive: ${ms(wallOf(theirs))}`,
      ours: ms(wallOf(ours)),
      value: wallOf(ours) / wallOf(theirs),
      goal: 1,
      unit: '×',
      limit: EXPORTER_LIMIT,
    };
  } finally {
    exporter.child.kill();
    stage.stop();
  }
}

/** Runs `check-and-failover` once, which reads the containers' configs and caches the parsed inventory. Later runs are then typical. */
async function cronHasRun({ flags }: Stage): Promise<void> {
  await timed([...PROXWARDEN, 'check-and-failover', ...flags], { codes: [0, 3, 4, 5] });
}

async function startExporter(stage: Stage): Promise<{ child: ChildProcess; url: string }> {
  const config = join(stage.folder, 'exporter.yml');
  writeFileSync(config, MODULES);
  const port = await freePort();
  const args = [`--config.file=${config}`, `--web.listen-address=127.0.0.1:${port}`, '--log.level=error'];
  const child = spawn(EXPORTER, args, { stdio: ['ignore', 'ignore', 'ignore'] });
  const url = `http://127.0.0.1:${port}`;
  for (let tries = 0; tries < 100; tries += 1) {
    const up = await fetch(`${url}/-/healthy`).then(
      ({ ok }) => ok,
      () => false,
    );
    if (up) return { child, url };
    await systemClock.sleep(50);
  }
  child.kill();
  throw new Error(`${EXPORTER} does not respond at ${url}`);
}

async function freePort(): Promise<number> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  await new Promise((resolve) => server.close(resolve));
  return typeof address === 'object' && address !== null ? address.port : 0;
}

/** Measures the whole `check` against the timeout of one check, with ports that accept connections and never respond. */
async function hanging(quick: boolean): Promise<Measure> {
  const [count, silent] = quick ? [100, 30] : [1_000, 300];
  const timeoutMs = quick ? 1_000 : 5_000;
  let nth = 0;
  const stage = await openStage(fleetOf(count), {
    edit: (yaml, targets) =>
      yaml.replaceAll(/( +)- http: (http:\/\/[\d.]+):\d+\/\n/g, (_all, indent: string, url: string) => {
        nth += 1;
        const port = nth <= silent ? targets.silent : targets.http;
        return `${indent}- http: ${url}:${port}/\n${indent}  timeout: ${timeoutMs / 1000}s\n${indent}  attempts: 1\n`;
      }),
  });
  try {
    await cronHasRun(stage);
    const [ours] = await inTurn(quick ? 1 : 3, [
      () => timed([...PROXWARDEN, 'check', ...stage.flags], { codes: [3, 5] }),
    ]);
    return {
      what: `\`check\` with ${count.toLocaleString('en')} checks, of which ${silent} time out: time`,
      against: `the timeout of one check: ${ms(timeoutMs)}`,
      ours: ms(wallOf(ours)),
      value: wallOf(ours) / timeoutMs,
      goal: 1.2,
      unit: '×',
      limit: HANGING_LIMIT,
    };
  } finally {
    stage.stop();
  }
}
