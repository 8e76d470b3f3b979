/** Compares six polls per minute with one poll per minute, in a small installation. */
import { cpuOf, inTurn, PROXWARDEN, timed, type Timed } from './child.ts';
import { ms, type Bench } from './measure.ts';
import { openStage } from './peers.ts';

/** Polls start every 2 s instead of 10 s. Each costs the same, and the benchmark does not take minutes. */
const SIX = ['--for', '11900ms', '--every', '2s'];

/**
 * The setting of users who poll every 10 s. A service counts as healthy once it has passed its checks twice, half an interval
 * apart. Until then, each poll is a full run.
 */
const INTERVAL = 'defaults:\n  interval: 10s\n';

export const looks: Bench = async ({ quick }) => {
  const stage = await openStage(
    { clusters: 1, nodes: 3, containers: 10, checks: ['tcp', 'http'] },
    { edit: (yaml) => yaml.replace('defaults:\n', INTERVAL) },
  );
  try {
    const run = async (...flags: string[]): Promise<Timed> => {
      const one = await timed([...PROXWARDEN, 'check-and-failover', ...flags, ...stage.flags]);
      if (!one.stdout.startsWith('10 of 10 '))
        throw new Error(`not all guests are healthy: ${one.stdout}${one.stderr}`);
      return one;
    };
    // Warm-up, because ProxWarden polls new containers twice.
    await run();
    const [six, single] = await inTurn(quick ? 1 : 7, [() => run(...SIX), () => run()]);
    return [
      {
        what: '`check-and-failover --every 10s`, 10 containers: CPU time of six polls',
        against: `a single poll: ${ms(cpuOf(single))}`,
        ours: ms(cpuOf(six)),
        value: cpuOf(six) / cpuOf(single),
        goal: 1.2,
        unit: '×',
      },
    ];
  } finally {
    stage.stop();
  }
};
