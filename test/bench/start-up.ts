/** Measures the start-up time of short commands against that of Node.js alone. */
import { inTurn, PROXWARDEN, timed, wallOf } from './child.ts';
import { ms, type Bench } from './measure.ts';
import { openStage } from './peers.ts';

const VERSION_LIMIT = 'The time is spent loading the program and the Node.js streams that it prints with.';
const STATUS_LIMIT = 'The time is spent loading the program and validating the state against its schema.';
const QUIET_LIMIT =
  'The time is spent loading the program, verifying TLS connections, and parsing API responses and stored files.';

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
        against: `Node.js alone (\`node -e 0\`): ${ms(node)}`,
        ours: ms(ours),
        value: ours / node,
        goal,
        unit: '×',
        limit,
      }) as const;
    return [
      measure('start-up time: `--version`', wallOf(version), 1.5, VERSION_LIMIT),
      measure('start-up time: `status --json`, 50 containers', wallOf(status), 4, STATUS_LIMIT),
      measure('`check-and-failover`, 4 containers, 3 nodes: time', wallOf(quiet), 10, QUIET_LIMIT),
    ];
  } finally {
    small.stop();
    stage.stop();
  }
};
