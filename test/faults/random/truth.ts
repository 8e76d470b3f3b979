/** Checks the invariants against the lab's true state and the journals, beyond the checks of every scenario (harness/rules.ts). */

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { archiveOf } from '../../../lib/model/cluster/volid.ts';
import { isDrillVmid } from '../../../lib/model/copies/drill.ts';
import { Operation } from '../../../lib/model/operation.ts';
import type { Stage } from '../../support/harness/stage.ts';
import type { RandomWorld } from './worlds.ts';

/** A period in which a copy responds. */
interface Up {
  readonly place: string;
  readonly from: number;
  to: number | null;
}

const CANARIES = ['10.0.0.1:53', '10.0.0.9:8007'];
/** Backups older than this exceed the RPO, whatever the runner's clock says (it is off by three hours at most). */
const OLDEST_MS = 28 * 3_600_000;

export class Truth {
  readonly broken: string[] = [];
  readonly #stage: Stage;
  readonly #world: RandomWorld;
  readonly #ups: Up[] = [];
  #calls = 0;
  readonly #ended = new Set<string>();

  constructor(stage: Stage, world: RandomWorld) {
    this.#stage = stage;
    this.#world = world;
    for (const lab of stage.labs.all) lab.onChange(() => this.#look());
    this.#look();
  }

  /** Checks the invariants after a step; `seen`: the journals before it. */
  after(step: string, seen: ReadonlyMap<string, Operation>, canariesLost: boolean): void {
    const now = this.journals();
    const begun = [...now.values()].filter((op) => !seen.has(op.id));
    // All guests of one fenced node count as one, and these worlds move nothing from a failed node without that proof.
    const automatic = new Set(
      begun.flatMap(({ id, kind, action }) =>
        kind === 'failover' && action?.mode === 'automatic'
          ? [action.sourceAlive ? id : action.from.node]
          : [],
      ),
    );
    if (
      canariesLost &&
      this.canariesLost() &&
      step.startsWith('cron') &&
      // An instance on a node needs no canary to see that a guest there is stopped.
      begun.some(({ kind }) => kind !== 'reconcile' && (kind !== 'start' || this.#world.mutual === undefined))
    )
      this.#break(`3: ${begun.map((op) => `${op.kind} of ${op.container}`).join(', ')} without canaries`);
    const limit = /failoversPerRun: (\d+)/.exec(this.#world.inventory)?.[1];
    if (step === 'cron' && automatic.size > Number(limit))
      this.#break(`5: ${automatic.size} failovers in a run, ${limit ?? '?'} are allowed`);
    this.#restores();
    for (const op of now.values()) this.#success(op);
  }

  /** Whether fewer than half of the canaries respond to this runner. */
  canariesLost(): boolean {
    const { network } = this.#stage;
    return network.runnerCut || !CANARIES.some((address) => network.outside.has(address));
  }

  journals(): Map<string, Operation> {
    const all = new Map<string, Operation>();
    for (const who of this.#world.mutual === undefined ? ['a', 'b'] : this.#world.nodes) {
      const folder = join(this.#stage.stateOf(who), 'operations');
      if (!existsSync(folder)) continue;
      for (const name of readdirSync(folder)) {
        if (!name.endsWith('.json') || name.startsWith('.')) continue;
        const op = Operation.parse(JSON.parse(readFileSync(join(folder, name), 'utf8')));
        all.set(op.id, op);
      }
    }
    return all;
  }

  /**
   * Invariant 7, as far as it can be seen: a restored backup belongs to this container, is not from the future, and not older than
   * the RPO.
   */
  #restores(): void {
    const { calls } = this.#stage.labs;
    for (const call of calls.slice(this.#calls)) {
      const match = /^POST \/nodes\/\S+\/(?:lxc|qemu) vmid=(\d+) (?:ostemplate|archive)=(\S+) .* 200$/.exec(
        call,
      );
      // A rehearsal restores any container's backup to its own container.
      if (match === null || isDrillVmid(Number(match[1]))) continue;
      const archive = this.#stage.labs
        .backups()
        .find((b) => archiveOf(b.volid) === archiveOf(match[2] ?? ''));
      if (archive === undefined) continue;
      const age = this.#stage.clock.now() - archive.at;
      // The vmid of a former standby has the same last digits, too.
      if (archive.vmid % 100_000 !== Number(match[1]) % 100_000)
        this.#break(`7: guest ${match[1]} was restored from ${archive.volid}`);
      if (age < 0 || age > OLDEST_MS)
        this.#break(`7: guest ${match[1]} was restored from a backup that is ${age / 3_600_000} h old`);
    }
    this.#calls = calls.length;
  }

  /** Invariant 8: the copy of every successful operation responded when it was verified. */
  #success(op: Operation): void {
    if (op.status === 'running' || this.#ended.has(op.id)) return;
    this.#ended.add(op.id);
    const { live, target, verifiedAt } = op.data;
    if (op.kind !== 'failover' || op.status !== 'done' || op.action?.stopped !== undefined) return;
    // A host that has never seen a check pass cannot tell it from a wrong one, and warns (docs/reference/how-it-works.md).
    if (op.steps.some(({ result, note }) => result === 'warning' && note.includes('has never passed')))
      return;
    const place = `${target?.node ?? '?'}/${live?.vmid ?? 0}`;
    const skew = this.#stage.skewMs;
    const answered = this.#ups.some(
      (up) =>
        up.place === place &&
        verifiedAt !== null &&
        // If the runner's clock was set meanwhile, the time of the verification is unknown.
        (Math.abs(skew) > 0 || (up.from <= verifiedAt && (up.to ?? Infinity) >= verifiedAt - 10_000)),
    );
    if (!answered) this.#break(`8: ${op.id} of ${op.container} is done, but ${place} did not respond`);
  }

  #look(): void {
    const now = this.#stage.clock.now();
    const up = new Set(
      this.#stage.labs
        .running()
        .filter((copy) => copy.services.every((service) => service.up))
        .map((copy) => `${copy.node}/${copy.vmid}`),
    );
    for (const one of this.#ups) if (one.to === null && !up.has(one.place)) one.to = now;
    for (const place of up)
      if (!this.#ups.some((candidate) => candidate.place === place && candidate.to === null))
        this.#ups.push({ place, from: now, to: null });
  }

  #break(text: string): void {
    if (!this.broken.includes(text)) this.broken.push(text);
  }
}
