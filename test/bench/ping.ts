/** Compares one `check` that pings many addresses with fping alone. */
import { inTurn, missing, PROXWARDEN, timed, wallOf } from './child.ts';
import { ms, type Bench } from './measure.ts';
import { openStage, type Stage } from './peers.ts';

/** The flags of lib/observe/probes/fping.ts: a packet each millisecond, one per address, and the timeout of a check. */
const FLAGS = ['-e', '-r', '0', '-i', '1', '-t', '3000'];
/** Few containers with many addresses each, since the benchmark doesn't measure their cluster. */
const CONTAINERS = 10;

export const ping: Bench = async ({ quick }) => {
  if (missing('fping').length > 0) return { skipped: 'fping not installed' };
  const each = quick ? 5 : 50;
  const addresses = Array.from({ length: CONTAINERS * each }, (_, n) => `127.2.${n >> 8}.${n & 255}`);
  const fleet = { clusters: 1, nodes: 2, containers: CONTAINERS, checks: ['ping'] } as const;
  let next = 0;
  const stage = await openStage(fleet, {
    edit: (yaml) =>
      yaml.replaceAll(/( +- ping: ).*\n/g, (_line, key: string) => {
        next += each;
        return addresses
          .slice(next - each, next)
          .map((address) => `${key}${address}\n`)
          .join('');
      }),
  });
  const stages = [stage];
  try {
    // The baseline has ten TCP checks instead. The difference is the time to load, run and report the ping checks.
    const without = await openStage({ ...fleet, checks: ['tcp'] });
    stages.push(without);
    // The first run caches the parsed inventory.
    for (const { flags } of stages) await timed([...PROXWARDEN, 'check-and-failover', ...flags]);
    const check = ({ flags }: Stage) => timed([...PROXWARDEN, 'check', ...flags]);
    const [whole, rest, alone] = await inTurn(quick ? 1 : 15, [
      () => check(stage),
      () => check(without),
      () => timed(['fping', ...FLAGS, ...addresses]),
    ]);
    const ours = wallOf(whole) - wallOf(rest);
    return [
      {
        what: `\`check\`: additional time for ${addresses.length} ping checks`,
        against: `fping alone: ${ms(wallOf(alone))}`,
        ours: ms(ours),
        value: ours / wallOf(alone),
        goal: 1.2,
        unit: '×',
      },
    ];
  } finally {
    for (const one of stages) one.stop();
  }
};
