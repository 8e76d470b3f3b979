/**
 * Measures how much time a failover takes in addition to Proxmox VE's own work. It runs in real time with real sockets, and
 * requests to a failed node take as long to time out as on a real network.
 */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createSocket } from 'node:dgram';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import * as z from 'zod';
import { systemClock } from '../../lib/util/clock.ts';
import { tokenSecret } from '../secrets.ts';
import { PROXWARDEN, timed } from './child.ts';
import { TOKEN_ID } from './fleet.ts';
import { median, ms, type Bench, type Measure } from './measure.ts';
import { startPeer } from './peers.ts';

const Ports = z.object({ api: z.record(z.string(), z.number()), plugs: z.number(), control: z.number() });
const Span = z.object({ from: z.number(), to: z.number() });
const Report = z.object({
  offline: z.boolean(),
  tasks: z.array(Span),
  writes: z.array(z.string()),
  violations: z.array(z.unknown()),
});
type Report = z.infer<typeof Report>;
/** Two times from the journal: when the operation was decided, and when the copy's service responded. */
const Journal = z.object({
  createdAt: z.number(),
  data: z.object({ verifiedAt: z.number() }),
  steps: z.array(z.object({ name: z.string(), startedAt: z.number(), endedAt: z.number().nullable() })),
});

/** The restore time of a tiny container on a real cluster. */
const RESTORE_MS = 1_400;
const OFFLINE_WITHIN_MS = 30_000;
const RAW = [process.execPath, join(dirname(fileURLToPath(import.meta.url)), 'raw-failover.js')] as const;

type Story = 'node failure' | 'planned move';

/** Returns a port that is free now. */
async function freePort(): Promise<number> {
  const socket = createSocket('udp4');
  await new Promise<void>((resolve) => socket.bind(0, '127.0.0.1', resolve));
  const { port } = socket.address();
  await new Promise<void>((resolve) => socket.close(() => resolve()));
  return port;
}

interface Place {
  readonly folder: string;
  readonly ports: z.infer<typeof Ports>;
  readonly service: number;
}

/** Runs `work` with a new cluster. If a node has failed, the cluster already reports it offline when `work` starts. */
async function withCluster<T>(
  story: Story,
  before: (place: Place) => Promise<unknown>,
  work: (place: Place) => Promise<T>,
): Promise<{ readonly result: T; readonly report: Report }> {
  const folder = mkdtempSync(join(tmpdir(), 'proxwarden-bench-'));
  try {
    mkdirSync(join(folder, 'inventory'), { mode: 0o700 });
    const service = await freePort();
    const given = { folder: join(folder, 'inventory'), restoreMs: RESTORE_MS, service, speed: 1 };
    const lab = await startPeer('failing', given, Ports);
    const place = { folder, ports: lab.said, service };
    try {
      const control = async (what: string): Promise<Report> =>
        Report.parse(await (await fetch(`http://127.0.0.1:${lab.said.control}/${what}`)).json());
      await before(place);
      if (story === 'node failure') {
        await control('kill');
        const until = Date.now() + OFFLINE_WITHIN_MS;
        while (!(await control('report')).offline) {
          if (Date.now() > until) throw new Error('the cluster does not report the failed node offline');
          await systemClock.sleep(100);
        }
      }
      const result = await work(place);
      const report = await control('report');
      const expected = story === 'node failure' ? 2 : 4;
      if (report.tasks.length !== expected || report.violations.length > 0)
        throw new Error(JSON.stringify(report));
      return { result, report };
    } finally {
      lab.stop();
    }
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function inventoryOf({ ports, service }: Place): string {
  const plug = (node: string): string => `http://127.0.0.1:${ports.plugs}/plug/${node}/relay`;
  return [
    'cluster: home',
    'api:',
    `  endpoints: [${Object.values(ports.api)
      .map((port) => `'https://127.0.0.1:${port}'`)
      .join(', ')}]`,
    '  token: file:token',
    '  tls: { ca: ca.pem }',
    `canaries: [tcp:127.0.0.1:${ports.plugs}]`,
    'nodes:',
    ...Object.keys(ports.api).flatMap((node) => [
      `  ${node}:`,
      '    fence:',
      '      - http:',
      `          off: { url: '${plug(node)}?turn=off' }`,
      `          status: { url: '${plug(node)}', field: ison, off: false }`,
    ]),
    'defaults:',
    // Waiting for further failures is not part of the failover.
    '  failureThreshold: 1',
    '  interval: 2s',
    '  serviceGrace: 0s',
    '  nodeGrace: 0s',
    '  backup: { storage: nas }',
    '  failover: { auto: true, restoreStorage: local }',
    'containers:',
    '  app:',
    '    vmid: 101',
    '    nodes: [pve2, pve3]',
    `    checks: [dns: { server: '127.0.0.1:${service}', name: example.org }]`,
    '',
  ].join('\n');
}

interface One {
  /** From the decision (after the last failed check or an operator's command) until the service responds. */
  readonly wallMs: number;
  /** The same without Proxmox VE's tasks and the fence. */
  readonly ownMs: number;
}

function oneOf(wallMs: number, { tasks }: Report, fenceMs: number): One {
  const theirs = tasks.reduce((sum, { from, to }) => sum + to - from, 0);
  return { wallMs, ownMs: wallMs - theirs - fenceMs };
}

async function ours(story: Story): Promise<One> {
  const command = ({ folder }: Place, ...words: string[]): string[] => [
    ...PROXWARDEN,
    ...words,
    '--inventory',
    join(folder, 'inventory'),
    '--state',
    join(folder, 'state'),
  ];
  const { result, report } = await withCluster(
    story,
    async (place) => {
      const inventory = join(place.folder, 'inventory');
      writeFileSync(join(inventory, 'token'), `${TOKEN_ID}=${tokenSecret()}\n`, { mode: 0o600 });
      writeFileSync(join(inventory, 'home.yaml'), inventoryOf(place));
      await timed(command(place, 'check-and-failover'));
    },
    async (place) => {
      const words =
        story === 'node failure' ? ['check-and-failover'] : ['failover', 'app', '--planned', '--to', 'pve2'];
      await timed(command(place, ...words));
      const folder = join(place.folder, 'state', 'operations');
      const [file = ''] = readdirSync(folder).filter((name) => name.endsWith('.json'));
      return Journal.parse(JSON.parse(readFileSync(join(folder, file), 'utf8')));
    },
  );
  const fence = result.steps.find(({ name }) => name.startsWith('fence '));
  const fenceMs = fence === undefined ? 0 : (fence.endedAt ?? fence.startedAt) - fence.startedAt;
  return oneOf(result.data.verifiedAt - result.createdAt, report, fenceMs);
}

async function raw(story: Story): Promise<One> {
  const Said = z.object({ wallMs: z.number(), fenceMs: z.number() });
  const { result, report } = await withCluster(
    story,
    () => Promise.resolve(),
    async ({ folder, ports, service }) => {
      const input = { ca: join(folder, 'inventory', 'ca.pem'), ports, service, story };
      return Said.parse(JSON.parse((await timed([...RAW, JSON.stringify(input)])).stdout));
    },
  );
  return oneOf(result.wallMs, report, result.fenceMs);
}

const LIMITS: Readonly<Record<Story, string>> = {
  'node failure':
    'Before fencing, ProxWarden waits 3 s for a response from the API, the address and the service of the failed node.',
  'planned move':
    'Before the copy starts, ProxWarden verifies for 3 s that the address of the stopped original no longer responds. This overlaps with the backup and the restore.',
};

export const failover: Bench = async ({ quick }) => {
  const measures: Measure[] = [];
  const rounds = quick ? 1 : 3;
  for (const story of ['node failure', 'planned move'] as const) {
    const mine: One[] = [];
    const theirs: One[] = [];
    for (let round = 0; round < rounds; round += 1) {
      mine.push(await ours(story));
      theirs.push(await raw(story));
    }
    const own = median(mine.map((o) => o.ownMs));
    const [wall, rawWall] = [mine, theirs].map((those) => ms(median(those.map((o) => o.wallMs))));
    measures.push({
      what: `${story === 'node failure' ? 'failover' : story} of a tiny container: overhead (time outside Proxmox VE's tasks${story === 'node failure' ? ' and fencing' : ''})`,
      ours: `${ms(own)} of ${wall ?? ''} in total`,
      against: `a script with the same API calls: ${ms(median(theirs.map((o) => o.ownMs)))} of ${rawWall ?? ''} in total`,
      value: own,
      goal: 5000,
      unit: 'ms',
      limit: LIMITS[story],
    });
  }
  return measures;
};
