/**
 * Random events, as sentences of scenarios (harness/steps.ts), so that a failing run can be saved as a scenario. Actions
 * that no careful operator would take (start an original after its failover, or confirm that a running node is off) are left out
 * when their time comes (play.ts).
 */

import * as fc from 'fast-check';
import { NAMES, NODES, type RandomWorld } from './worlds.ts';

/** Requests during which something may happen, or whose answer may be wrong. */
export const CALLS = [
  'POST .nodes.pve\\d.(lxc|qemu) vmid',
  'POST .*status.start',
  'POST .*status.(stop|shutdown)',
  'POST .*vzdump',
  'PUT .*config',
  'PUT .*content',
  'POST .cluster.ha',
  'DELETE .cluster.ha',
  'DELETE .nodes.*(lxc|qemu)',
  'GET .*status.current',
  'GET .*netstat',
  'GET .*tasks',
  'GET .cluster.status',
  'GET .cluster.resources',
  'GET .*content',
] as const;

const WAITS = ['5s', '10s', '30s', '2m', '6m'] as const;

const node = fc.constantFrom(...NODES);
const name = fc.constantFrom(...NAMES);
const host = fc.constantFrom(...NAMES.map((_, index) => `10.0.0.${101 + index}`));

/** An event in the world, never a command. */
export function worldly(): fc.Arbitrary<string> {
  return fc.oneof(
    { weight: 6, arbitrary: node.map((n) => `kill ${n}`) },
    { weight: 5, arbitrary: node.map((n) => `revive ${n}`) },
    { weight: 3, arbitrary: node.map((n) => `cut ${n}`) },
    { weight: 3, arbitrary: node.map((n) => `mend ${n}`) },
    { weight: 1, arbitrary: node.map((n) => `shutdown ${n}`) },
    { weight: 1, arbitrary: node.map((n) => `reboot ${n}`) },
    { weight: 1, arbitrary: node.map((n) => `hang ${n}`) },
    { weight: 1, arbitrary: node.map((n) => `unhang ${n}`) },
    { weight: 3, arbitrary: name.map((n) => `break ${n}`) },
    { weight: 2, arbitrary: name.map((n) => `fix ${n}`) },
    { weight: 2, arbitrary: name.map((n) => `crash of ${n}`) },
    { weight: 1, arbitrary: name.map((n) => `stop of ${n} by hand`) },
    { weight: 1, arbitrary: name.map((n) => `start of ${n} by hand`) },
    { weight: 2, arbitrary: name.map((n) => `save of ${n} by a job`) },
    { weight: 1, arbitrary: name.map((n) => `death of the save of ${n}`) },
    { weight: 3, arbitrary: fc.tuple(name, node).map(([n, to]) => `migration of ${n} to ${to}`) },
    { weight: 1, arbitrary: name.map((n) => `hang of ${n}`) },
    { weight: 1, arbitrary: node.map((n) => `${n} reads archives wrongly`) },
    { weight: 1, arbitrary: fc.constantFrom('plugs silent', 'plugs stuck', 'plugs well', 'plugs well') },
    { weight: 1, arbitrary: fc.constantFrom('fill nas', 'fill local', 'drain nas', 'drain local') },
    { weight: 1, arbitrary: fc.constantFrom('unmount nas', 'mount nas') },
    { weight: 1, arbitrary: node.map((n) => `unmount nas from ${n}`) },
    { weight: 1, arbitrary: fc.constantFrom('runner cut', 'runner mended', 'runner mended') },
    { weight: 1, arbitrary: fc.constantFrom('canary 10.0.0.1:53 down', 'canary 10.0.0.9:8007 down') },
    { weight: 1, arbitrary: fc.constantFrom('canary 10.0.0.1:53 up', 'canary 10.0.0.9:8007 up') },
    { weight: 1, arbitrary: host.map((h) => `at ${h}:80 refused`) },
    { weight: 1, arbitrary: host.map((h) => `at ${h}:80 other`) },
    { weight: 1, arbitrary: host.map((h) => `at ${h}:80 lab`) },
    { weight: 1, arbitrary: fc.constantFrom('clock -1h', 'clock +1h', 'clock +10m', 'clock -20s') },
  );
}

function command(): fc.Arbitrary<string> {
  return fc.oneof(
    { weight: 12, arbitrary: fc.constant('cron') },
    { weight: 6, arbitrary: fc.constant('cron 3') },
    { weight: 4, arbitrary: fc.constant('cron 2 --for 55s') },
    { weight: 2, arbitrary: name.map((n) => `run failover ${n}`) },
    { weight: 2, arbitrary: name.map((n) => `run failover ${n} --planned`) },
    { weight: 1, arbitrary: fc.tuple(name, node).map(([n, to]) => `run failover ${n} --planned --to ${to}`) },
    { weight: 2, arbitrary: name.map((n) => `run ack ${n}`) },
    { weight: 1, arbitrary: name.map((n) => `run failback ${n} --keep-original`) },
    { weight: 1, arbitrary: name.map((n) => `run backup ${n}`) },
    { weight: 2, arbitrary: name.map((n) => `run drill ${n}`) },
    { weight: 1, arbitrary: name.map((n) => `run drill ${n} &`) },
    { weight: 2, arbitrary: node.map((n) => `rehearse ${n}`) },
    { weight: 1, arbitrary: fc.constantFrom('run standby refresh', 'run standby refresh &') },
    { weight: 1, arbitrary: name.map((n) => `run standby drop ${n}`) },
    { weight: 1, arbitrary: fc.constant('run reconcile') },
    { weight: 1, arbitrary: fc.constantFrom('run pause --for 10m', 'run unpause', 'run unpause') },
    { weight: 1, arbitrary: name.map((n) => `run maintenance ${n} --for 5m`) },
    { weight: 1, arbitrary: node.map((n) => `run maintenance --node ${n} --for 5m`) },
    { weight: 1, arbitrary: name.map((n) => `run maintenance end ${n}`) },
    { weight: 1, arbitrary: fc.constant('run check --count') },
    { weight: 1, arbitrary: fc.constant('run audit') },
    { weight: 2, arbitrary: node.map((n) => `word that ${n} is off`) },
  );
}

/** A fault of the API or of the runner, or an event in the middle of the next command. */
export function trouble(): fc.Arbitrary<string> {
  const call = fc.constantFrom(...CALLS);
  const act = worldly();
  return fc.oneof(
    {
      weight: 3,
      arbitrary: fc
        .tuple(
          fc.integer({ min: 1, max: 2 }),
          call,
          fc.constantFrom('500 oops', '596 Connection timed out', 'lost', 'nothing'),
        )
        .map(([times, pattern, how]) => `${times} times /${pattern}/ answers ${how}`),
    },
    {
      weight: 1,
      arbitrary: fc
        .tuple(call, fc.constantFrom('2s', '8s', '15s'))
        .map(([pattern, time]) => `1 times /${pattern}/ waits ${time}`),
    },
    {
      weight: 4,
      arbitrary: fc
        .tuple(fc.constantFrom('before', 'after'), call, act)
        .map(([when, pattern, what]) => `${when} /${pattern}/: ${what}`),
    },
    {
      weight: 2,
      arbitrary: fc.tuple(fc.constantFrom(...WAITS), act).map(([time, what]) => `in ${time}: ${what}`),
    },
    {
      weight: 3,
      arbitrary: fc
        .tuple(fc.integer({ min: 1, max: 40 }), fc.constantFrom('writes', 'calls'))
        .map(([count, what]) => `doom ${count} ${what}`),
    },
    { weight: 1, arbitrary: fc.constantFrom('as a', 'as b', 'wipe state', 'no faults') },
  );
}

/**
 * The node of a healthy guest fails, and stays down until the guest has failed over. Something may go wrong
 * during the failover.
 */
const death = fc
  .tuple(fc.option(trouble()), name)
  .map(([wrong, n]) => [
    ...(wrong === null ? [] : [wrong]),
    `kill home-of-${n}`,
    'cron 4',
    `word that home-of-${n} is off`,
    'cron 2',
  ]);

/** A node fails or reboots in the middle of a move or a failover, perhaps while it holds an older copy. */
export const interruption = fc
  .record({
    n: name,
    movedBefore: fc.boolean(),
    call: fc.constantFrom(...CALLS.slice(0, 5)),
    delay: fc.constantFrom('', 'in 1s: '),
    fault: fc.constantFrom('kill', 'cut'),
    victim: node,
    returns: fc.boolean(),
    cause: fc.constantFrom('move', 'failback', 'failure'),
  })
  .map(({ n, movedBefore, call, delay, fault, victim, returns, cause }) => [
    ...(movedBefore || cause === 'failback' ? [`run failover ${n} --planned`, 'cron'] : []),
    `after /${call}/: ${delay}${fault} ${victim}`,
    ...(returns ? [`after /${call}/: in 25s: ${fault === 'kill' ? 'revive' : 'mend'} ${victim}`] : []),
    {
      move: `run failover ${n} --planned`,
      failback: `run failback ${n} --keep-original`,
      failure: `kill home-of-${n}`,
    }[cause],
    'cron 4',
  ]);

/** A container is moved away and fails back, so that a copy has its original's vmid, and is then migrated. */
const homecoming = fc
  .tuple(name, node)
  .map(([n, to]) => [
    `run failover ${n} --planned`,
    `run failback ${n} --keep-original`,
    `migration of ${n} to ${to}`,
    'cron 3',
  ]);

/** Commands that are disturbed or killed. A drawn fault fires only if the right command happens to follow it. */
export const DISTURBED_COMMANDS = [
  '1 times /POST .*vzdump/ answers lost',
  '1 times /GET .*tasks/ waits 8s',
  `run backup ${NAMES[0]}`,
  'doom 1 calls',
  `run backup ${NAMES[0]}`,
  'cron',
  'doom 9 writes',
  `run failover ${NAMES[0]} --planned`,
];

const steps = fc.array(
  fc.oneof(
    { weight: 6, arbitrary: command() },
    { weight: 4, arbitrary: worldly() },
    { weight: 3, arbitrary: trouble() },
    { weight: 1, arbitrary: fc.constantFrom(...WAITS).map((time) => `wait ${time}`) },
  ),
  { minLength: 5, maxLength: 30, size: 'max' },
);

/** The steps of one run, for a world with all nodes and containers. `fitted` adapts them to a smaller world. */
export const randomSteps: fc.Arbitrary<string[]> = fc
  .tuple(
    fc.oneof(
      { weight: 4, arbitrary: death },
      { weight: 2, arbitrary: interruption },
      { weight: 1, arbitrary: homecoming },
      { weight: 2, arbitrary: fc.constant([]) },
    ),
    steps,
  )
  .map(([first, then]) => [...first, ...then]);

/** Replaces nodes and containers in a step by ones that the world has. */
export function fitted(step: string, { nodes, containers }: RandomWorld): string {
  const wrapped = (index: number): number => index % containers.length;
  return step
    .replaceAll(/\bpve(\d)\b/g, (_, n: string) => `pve${((Number(n) - 1) % nodes.length) + 1}`)
    .replaceAll(/\b10\.0\.0\.10(\d)\b/g, (_, n: string) => `10.0.0.${101 + wrapped(Number(n) - 1)}`)
    .replaceAll(new RegExp(`\\b(${NAMES.join('|')})\\b`, 'g'), (found) => {
      const index = NAMES.findIndex((one) => one === found);
      return NAMES[wrapped(index)] ?? found;
    })
    .replaceAll(
      /\bhome-of-(\w+)/g,
      (_, which: string) => containers.find((container) => container.name === which)?.node ?? '',
    );
}

/** Whether a step is a command of ProxWarden. All others are faults or operator actions. */
export function isCommand(step: string): boolean {
  return /^(cron|run|word|rehearse|on|join)\b/.test(step);
}
