/** Measures how long cron's command takes before it does anything. */
import { inTurn, PROXWARDEN, timed, wallOf } from './child.ts';
import { ms, type Bench } from './measure.ts';
import { openStage } from './peers.ts';

const VERSION_LIMIT = 'it goes to the program’s own files, and to Node’s streams, through which it prints';
const STATUS_LIMIT = 'it goes to loading the program, and to parsing the state by its schema';
const QUIET_LIMIT =
  'it goes to loading the program, to verifying TLS connections, and to parsing API responses and stored files';

const FLEET = { clusters: 1, nodes: 3, containers: 50, checks: ['tcp', 'http'] } as const;
const SMALL = { ...FLEET, containers: 4 } as const;

export const startUp: Bench = async ({ quick }) => {
  const stage = await openStage(FLEET);
  const small = await openStage(SMALL).catch((error: unknown) => {
    stage.stop();
    throw error;
  });
  try {
    for (const { flags } of [stage, small]) await timed([...PROXWARDEN, 'check-and-failover', ...flags]);
    const [bare, version, status, quiet] = await inTurn(quick ? 1 : 25, [
      () => timed([process.execPath, '-e', '0']),
      () => timed([...PROXWARDEN, '--version']),
      () => timed([...PROXWARDEN, 'status', '--json', ...stage.flags]),
      () => timed([...PROXWARDEN, 'check-and-failover', ...small.flags]),
    ]);
    const node = wallOf(bare);
    const measure = (what: string, ours: number, goal: number, limit: string) =>
      ({
        what,
        against: `\`node -e 0\`: ${ms(node)}`,
        ours: ms(ours),
        value: ours / node,
        goal,
        unit: '×',
        limit,
      }) as const;
    return [
      measure('start-up: `--version`', wallOf(version), 1.5, VERSION_LIMIT),
      measure('start-up: `status --json`, 50 containers', wallOf(status), 4, STATUS_LIMIT),
      measure('quiet `check-and-failover`, 4 containers, 3 nodes', wallOf(quiet), 10, QUIET_LIMIT),
    ];
  } finally {
    small.stop();
    stage.stop();
  }
};
