/** Compares a `check-and-failover` that finds all guests healthy with a shell script that does the same work. */
import { mkdirSync, copyFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { cpuOf, inTurn, missing, PROXWARDEN, timed, wallOf, type Timed } from './child.ts';
import { containersOf } from './fleet.ts';
import { ms, type Bench } from './measure.ts';
import { openStage } from './peers.ts';

const FLEET = { clusters: 1, nodes: 3, containers: 50, checks: ['tcp', 'http'] } as const;

const LIMIT =
  'Loading the program takes a fifth of the time, and validating API responses and stored files takes a tenth.';

export const quiet: Bench = async ({ quick }) => {
  const lacks = missing('curl', 'nc', 'jq', 'xargs');
  if (lacks.length > 0) return { skipped: `${lacks.join(', ')} not installed` };
  const stage = await openStage(FLEET);
  try {
    const folder = join(stage.folder, 'script');
    mkdirSync(folder);
    for (const file of ['token', 'ca.pem']) copyFileSync(join(stage.inventory, file), join(folder, file));
    const api = Object.entries(stage.api).map(([node, port]) => `${node} https://127.0.0.1:${port}\n`);
    writeFileSync(join(folder, 'api'), api.join(''));
    const probes = containersOf(FLEET).flatMap(({ name, host }) =>
      FLEET.checks.map((kind) => `${name} ${kind} ${host} ${stage.targets[kind]}\n`),
    );
    writeFileSync(join(folder, 'probes'), probes.join(''));
    const script = resolve('test/bench/quiet.sh');
    const healthy = (said: RegExp, run: Promise<Timed>): Promise<Timed> =>
      run.then((one) => {
        if (!said.test(one.stdout)) throw new Error(`not all guests are healthy: ${one.stdout}${one.stderr}`);
        return one;
      });
    const [ours, theirs] = await inTurn(quick ? 1 : 15, [
      () => healthy(/^50 of 50 /, timed([...PROXWARDEN, 'check-and-failover', ...stage.flags])),
      () => healthy(/^50 healthy/, timed(['bash', script, folder])),
    ]);
    const what = '`check-and-failover`, 50 containers, 100 checks, 3 nodes';
    const measure = (kind: string, of: typeof wallOf) =>
      ({
        what: `${what}: ${kind}`,
        against: `shell script (curl, nc, jq, xargs -P16): ${ms(of(theirs))}`,
        ours: ms(of(ours)),
        value: of(ours) / of(theirs),
        goal: 0.5,
        unit: '×',
        limit: LIMIT,
      }) as const;
    return [measure('time', wallOf), measure('CPU time', cpuOf)];
  } finally {
    stage.stop();
  }
};
