/** A sequence is a script that runs unchanged on real nodes and in the lab. Each file in sequences/ exports one or more. */

import { readdirSync } from 'node:fs';
import { basename } from 'node:path';
import * as z from 'zod';
import { messageOf } from '../../lib/util/errors.ts';
import { Cluster } from './cluster.ts';
import { baseOf, nameOf, type Combination, type Kind } from './combination.ts';
import { CLUSTER_TOPOLOGIES, type Driver, type Site, type Topology } from './driver.ts';
import { createGuest, type Guest, type GuestOptions } from './guest.ts';
import { ACCESSES, ProxWarden, type Access } from './proxwarden.ts';
import { assertNoSplitBrain, until, type Condition, type Patience } from './wait.ts';

export interface Context {
  readonly isReal: boolean;
  readonly site: Site;
  readonly topology: Topology;
  readonly access: Access;
  /** The guest kind of the variant's combination. Its storages are in `site`. */
  readonly kind: Kind;
  /** The names of the nodes. */
  readonly nodes: readonly [string, string, ...string[]];
  readonly cluster: Cluster;
  readonly proxwarden: ProxWarden;
  /** Creates and starts a container. Its first marker is its name. */
  readonly createContainer: (name: string, options: GuestOptions) => Promise<Guest>;
  /** The same for a guest of that `kind`. */
  readonly createGuest: (name: string, options: GuestOptions) => Promise<Guest>;
  /** Names a part of the sequence, for the report. */
  readonly step: <T>(title: string, work: () => Promise<T>) => Promise<T>;
  /** Repeats `condition` until it returns a value, and returns that. Errors count as "not yet". */
  readonly until: <T>(what: string, condition: Condition<T>, patience?: Patience) => Promise<T>;
  readonly sleep: (seconds: number) => Promise<void>;
  /** Epoch milliseconds. */
  readonly now: () => number;
  /** Tolerates two running copies during `work`, because of a documented risk. Returns the overlaps that occurred. */
  readonly allowTwoCopies: (risk: string, work: () => Promise<void>) => Promise<string[]>;
  /** Undoes a change that reset.ts doesn't know. Runs at the end, even after a failure, with all nodes powered on. */
  readonly defer: (cleanUp: () => Promise<unknown>) => void;
  /** Adds a line to the report. */
  readonly note: (text: string) => void;
  /** Names the Node.js that runs ProxWarden, if it is not the one that runs the suite. */
  readonly reportNodeJs: (text: string) => void;
  /** Reports a part that can't run. Only a missing VM or storage type justifies that. */
  readonly skip: (reason: string) => void;
}

interface Options {
  /** Default: all clusters. */
  readonly topologies?: readonly Topology[];
  /** Default: both. */
  readonly access?: readonly Access[];
  /** Runs on each combination of the site, and not only on containers with the default storages. */
  readonly everyCombination?: true;
  /** On real nodes, runs only if a word selects it: it is slow, or leaves a cluster that must be rebuilt. */
  readonly onlyByName?: boolean;
  /** ProxWarden and a backup server run on each stand-alone node. The lab then has no other backup storage. */
  readonly runsOnNodes?: true;
  /** Tests what the lab lacks, such as apt and systemd, and is not played there. */
  readonly needsRealNodes?: true;
  /** The cluster cannot be reset afterwards, so the run ends. */
  readonly removesNode?: true;
}

export class Sequence {
  readonly name: string;
  readonly options: Options;
  readonly script: (context: Context) => Promise<void>;

  constructor(name: string, options: Options, script: (context: Context) => Promise<void>) {
    this.name = name;
    this.options = options;
    this.script = script;
  }
}

export interface Variant {
  /** `NAME/TOPOLOGY/ACCESS`. On a further combination, the name is `NAME@GUEST+STORAGE+BACKUP`. */
  readonly label: string;
  readonly sequence: Sequence;
  readonly topology: Topology;
  readonly access: Access;
  readonly combination: Combination;
}

/** All sequences, each with every combination, topology and access that it applies to. */
export async function loadVariants(site: Pick<Site, 'storage' | 'combinations'>): Promise<Variant[]> {
  const sequences: Sequence[] = [];
  for (const file of readdirSync('test/real/sequences').toSorted()) {
    const exported = z.looseObject({}).parse(await import(`./sequences/${basename(file, '.ts')}.ts`));
    sequences.push(...Object.values(exported).filter((one) => one instanceof Sequence));
  }
  const base = baseOf(site);
  const further = site.combinations.filter((combination) => nameOf(combination) !== nameOf(base));
  return sequences.flatMap((sequence) => {
    const {
      everyCombination,
      topologies = CLUSTER_TOPOLOGIES,
      access: accesses = ACCESSES,
    } = sequence.options;
    return [base, ...(everyCombination === true ? further : [])].flatMap((combination) => {
      const name = combination === base ? sequence.name : `${sequence.name}@${nameOf(combination)}`;
      return topologies.flatMap((topology) =>
        accesses.map((access) => ({
          label: `${name}/${topology}/${access}`,
          sequence,
          topology,
          access,
          combination,
        })),
      );
    });
  });
}

/** The variants whose label contains one of the words; without words, all. `onlyByName` needs a part of the name. */
export function selectVariants(variants: readonly Variant[], words: readonly string[]): Variant[] {
  return variants.filter(({ label, sequence: { name, options } }) =>
    options.onlyByName === true
      ? words.some((word) => label.includes(word) && name.includes(word.split(/[/@]/)[0] || '/'))
      : words.length === 0 || words.some((word) => label.includes(word)),
  );
}

export type Reporter = (kind: 'ok' | 'note' | 'node' | 'skip', text: string) => void;

/** Plays a sequence on a clean cluster. Rejects with the step that failed. */
export async function play(
  { sequence, access, combination }: Variant,
  driver: Driver,
  report: Reporter,
): Promise<void> {
  const { site, clock } = driver;
  const [first = '', second = '', ...others] = site.nodes.map(({ name }) => name);
  const cluster = new Cluster(driver);
  const deferred: (() => Promise<unknown>)[] = [];
  let guests = 0;
  const context: Context = {
    isReal: driver.isReal,
    site,
    topology: site.topology,
    access,
    kind: combination.guest,
    nodes: [first, second, ...others],
    cluster,
    proxwarden: new ProxWarden(driver, cluster, access),
    createContainer: (name, options) =>
      createGuest(driver, cluster, { ...options, kind: 'container', name, index: guests++ }),
    createGuest: (name, options) =>
      createGuest(driver, cluster, { ...options, kind: combination.guest, name, index: guests++ }),
    async step(title, work) {
      const start = clock.now();
      driver.log(`--- ${title}`);
      try {
        const result = await work();
        assertNoSplitBrain(driver);
        report('ok', `${title} (${Math.round((clock.now() - start) / 1000)} s)`);
        return result;
      } catch (error) {
        throw new Error(`${title}: ${messageOf(error)}`, { cause: error });
      }
    },
    until: (what, condition, patience) => until(driver, what, condition, patience),
    sleep: (seconds) => clock.sleep(seconds * 1000),
    now: () => clock.now(),
    async allowTwoCopies(risk, work) {
      const overlaps = await driver.observer.tolerate(work);
      report('note', `known risk (${risk}): ${overlaps.join('; ') || 'no guest ran twice'}`);
      return overlaps;
    },
    defer: (cleanUp) => void deferred.unshift(cleanUp),
    note: (text) => report('note', text),
    reportNodeJs: (text) => report('node', text),
    skip: (reason) => report('skip', reason),
  };
  const failures: unknown[] = [];
  const attempt = (work: () => Promise<unknown>): Promise<unknown> =>
    work().catch((error: unknown) => failures.push(error));
  await attempt(async () => {
    await sequence.script(context);
    // ProxWarden no longer runs, so only what the nodes have recorded until now counts.
    await driver.observer.tolerate(() => driver.catchUp());
    assertNoSplitBrain(driver);
  });
  // A failed sequence may have left any state, so the observer's verdict ends here.
  driver.observer.violations.clear();
  if (deferred.length > 0)
    await driver.observer.tolerate(async () => {
      for (const node of context.nodes)
        await attempt(() => cluster.connect(node).then(() => cluster.powerOn(node)));
      for (const cleanUp of deferred) await attempt(cleanUp);
    });
  if (failures.length > 0) throw new Error(failures.map(messageOf).join('\nthen: '), { cause: failures[0] });
}
