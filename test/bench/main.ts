/** `npm run bench` runs all benchmarks, or those whose name contains one of the given words. A full run updates docs/dev/measurements.md, and `faults` its own table there. */

import { readFileSync, writeFileSync } from 'node:fs';
import { cpus, loadavg, totalmem } from 'node:os';
import manifest from '../../package.json' with { type: 'json' };
import { batch, large } from './batch.ts';
import { boot } from './boot.ts';
import { copying } from './copying.ts';
import { diskWrites } from './disk-writes.ts';
import { failover } from './failover.ts';
import { faults } from './faults.ts';
import { frequent } from './frequent.ts';
import { isMet, ms, type Bench, type Measure, limitOf } from './measure.ts';
import { nightlyStandby } from './nightly-standby.ts';
import { outages } from './outage.ts';
import { daily, standbys } from './resources.ts';
import { safety } from './safety.ts';
import { sized } from './sized.ts';

/** In the order of the page. Each part has its own table. */
const PARTS: Readonly<Record<string, Readonly<Record<string, Bench>>>> = {
  Safety: { safety },
  'One guest': { outage: outages, 'nightly-standbys': nightlyStandby, failover },
  'From power-on until a guest starts': { boot },
  'A whole node, 1 GiB per container': { batch, large },
  'Six containers with 120 GB': { sized },
  'Five-minute job, 1 GiB of data': { frequent },
  'Nodes that keep each other’s backups': { copying },
  'The ProxWarden host': { daily, 'disk-writes': diskWrites, standbys },
};

const PAGE = 'docs/dev/measurements.md';

function writeSection(name: string, text: string): void {
  const marks = new RegExp(`(<!-- ${name} -->\n)[^]*(<!-- /${name} -->)`);
  const page = readFileSync(PAGE, 'utf8');
  if (!marks.test(page)) throw new Error(`${PAGE} has no <!-- ${name} --> markers`);
  writeFileSync(
    PAGE,
    page.replace(marks, (_all, begin: string, end: string) => `${begin}\n${text}\n\n${end}`),
  );
}

function figure(value: number, unit: Measure['unit']): string {
  if (unit === 'ms') return ms(value);
  return unit === '×' ? `${value.toFixed(2)} ×` : `${Math.round(value)} ${unit}`;
}

function goalOf({ goal, unit }: Measure): string {
  if (goal === null) return 'none';
  return unit === 'ms' ? `≤ ${goal / 1000} s` : `≤ ${goal} ${unit}`;
}

function pageOf(parts: ReadonlyMap<string, readonly Measure[]>): string {
  const tables = [...parts].map(([title, measures]) =>
    [
      `| ${title} | ProxWarden | reference | result |`,
      '| --- | --- | --- | --- |',
      ...measures.map((m) => `| ${m.what} | ${m.ours} | ${m.against} | ${figure(m.value, m.unit)} |`),
    ].join('\n'),
  );
  return tables.join('\n\n');
}

function machine(): string {
  const [processor] = cpus();
  const system = /^PRETTY_NAME="(.*)"$/m.exec(readFileSync('/etc/os-release', 'utf8'))?.[1] ?? 'Linux';
  const memory = Math.round(totalmem() / 2 ** 30);
  return `${cpus().length} × ${processor?.model.trim() ?? 'unknown processor'}, ${memory} GiB, ${system}, Node ${process.versions.node}, ${new Date().toISOString().slice(0, 10)}, at a load average of ${Math.round(loadavg()[2] ?? 0)}`;
}

async function main(argv: readonly string[]): Promise<number> {
  const options = { quick: argv.includes('--quick') };
  const words = argv.filter((word) => !word.startsWith('-'));
  const isChosen = (name: string): boolean => words.length === 0 || words.some((word) => name.includes(word));
  const parts = new Map<string, Measure[]>();
  for (const [title, benches] of Object.entries(PARTS))
    for (const [name, bench] of Object.entries(benches)) {
      if (!isChosen(name)) continue;
      console.error(`${name} …`);
      const result = await bench(options);
      parts.set(title, [...(parts.get(title) ?? []), ...result]);
      for (const m of result) {
        const missed = options.quick || isMet(m) ? '' : `  MISSED ${m.excuse ?? ''}`;
        const worse =
          options.quick || m.value <= limitOf(m)
            ? ''
            : `  REGRESSION: the limit is ${figure(limitOf(m), m.unit)}`;
        const against = m.against === '' ? '' : `; ${m.against}`;
        console.error(
          `  ${m.what}: ${m.ours}${against}; ${figure(m.value, m.unit)}, goal ${goalOf(m)}${missed}${worse}`,
        );
      }
    }
  const measures = [...parts.values()].flat();
  const hasFaults = isChosen('faults');
  const score = hasFaults ? await faults(options) : undefined;
  if (options.quick) return measures.length > 0 || hasFaults ? 0 : 1;
  if (score?.table !== undefined) writeSection('faults', score.table);
  if (words.length === 0) {
    const text = `Version ${manifest.version}, measured on ${machine()}. A result with × is ProxWarden's figure divided by the reference.\n\n${pageOf(parts)}`;
    writeSection('bench', text);
  }
  return score?.hasPassed !== false && measures.every((m) => m.value <= limitOf(m)) ? 0 : 1;
}

process.exitCode = await main(process.argv.slice(2));
