/** The life of a home, and its invariants by the lab's true state. A fault starts with the number of its invariant. */

import * as z from 'zod';
import { standbyVmids } from '../../../../lib/model/copies/standby.ts';
import { DAY_MS } from '../../../../lib/util/units.ts';
import { setInInventory } from '../../../integration/cli/owner-acts.ts';
import { Backups } from './backups.ts';
import { physicallyFitting, reserveOf } from './capacity.ts';
import type { Home } from './home.ts';
import { POOL_RESERVE, poolOf, type Guest } from './layout.ts';

const Prediction = z.object({ container: z.string(), outcome: z.string(), commands: z.array(z.string()) });
const Audit = z.object({
  nodes: z.array(z.object({ containers: z.array(Prediction) })),
  notVerified: z.array(z.object({ container: z.string(), key: z.string(), text: z.string() })),
});
const Jobs = z.object({ data: z.array(z.record(z.string(), z.unknown())) });

/** The last summary of `init`, and what follows it. */
const READY = /.*\b(\d+) of \d+ guests? (?:is|are) ready(.*)/;

const ASKS_FOR_VERIFICATION =
  /its archive (\S+) is not verified[^→]*→[^→]*verify that archive on the backup server/g;

/** The free GiB at which a restore is stopped. */
const POOL_STOP = 2;

export interface Result {
  readonly faults: readonly string[];
  readonly guests: number;
  /** The guests that would survive their node at the end, and how many the hardware would allow. */
  readonly protected: number;
  readonly fitting: number;
  /** The guests that the first `init` has called ready. */
  readonly ready: number;
  /** The guests that have left their node, those of them that one failback has not brought home, and the originals given up. */
  readonly moved: number;
  readonly late: number;
  readonly givenUp: number;
}

export async function live(home: Home): Promise<Result> {
  const life = new Life(home);
  const { layout } = home;
  await life.setUp();
  await life.nights(1);
  await life.change();
  await life.nights(2);
  const [jobs, recovering] = [await life.jobs(), await life.predicted()];
  const { jobChanges } = home;
  await life.outage(recovering);
  await life.nights(3);
  await life.failBack();
  await life.nights(2);
  // The owner may since have made the job smaller, as `init` has advised.
  await life.checkLeftovers(home.jobChanges === jobChanges ? jobs : null);
  home.stage.check();
  const last = await life.predicted();
  const nodes = layout.nodes.map((node) =>
    node.name === layout.extras?.fullPool?.node ? { ...node, pool: node.pool - home.otherData } : node,
  );
  const counts = {
    guests: life.guests.length,
    protected: life.guests.filter(({ name }) => last.has(name) && home.hasSafeBackup(name)).length,
    fitting: physicallyFitting({ ...layout, nodes }, life.guests),
  };
  await life.lastNights();
  return { faults: [...life.faults], ...counts, ...life.counts };
}

class Life {
  readonly faults = new Set<string>();
  readonly counts = { ready: 0, moved: 0, late: 0, givenUp: 0 };
  guests: readonly Guest[];
  readonly #home: Home;
  /** The guests that `init` has called ready, and whose conditions have not changed since. */
  #promised: readonly string[] = [];
  /** The VMs whose size `audit` could not verify, each with its target. They do not count as protected. */
  #doubtful = new Map<string, string>();
  /** By ZFS node that has got no archive during the failover: the free space that the restores alone have left. */
  readonly #leftByRestores = new Map<string, number>();
  readonly #backups: Backups;
  /** By guest: since when it has had no backup of the last two days that would survive its node. */
  readonly #exposedSince = new Map<string, number>();

  constructor(home: Home) {
    this.#home = home;
    this.#backups = new Backups(home, this.faults);
    this.guests = home.layout.guests;
  }

  async setUp(): Promise<void> {
    await this.#notePromise(await this.#home.init(), this.guests);
    this.counts.ready = this.#promised.length;
  }

  async #notePromise(text: string, guests: readonly Guest[]): Promise<void> {
    const [, count, others = ''] = READY.exec(text) ?? [];
    // The `init` after a new volume has no summary, and promises archives for all guests that it does not name.
    if (count === undefined && /now keep each other's backups|no space for /.test(text)) {
      this.#promised = guests.flatMap(({ name }) => (text.includes(`no space for ${name}`) ? [] : name));
      return;
    }
    const ready = guests.filter(({ name }) => !others.replace(/No test restore.*/, '').includes(name));
    if (ready.length > Number(count ?? -1))
      this.faults.add('13: init does not name each guest that is not ready');
    this.#promised = ready.map(({ name }) => name);
    const recovering = await this.predicted();
    for (const name of this.#promised)
      if (!recovering.has(name)) this.faults.add(`13: init calls ${name} ready, but audit does not`);
  }

  /** One guest grows, which may take the space of others, and the owner adds another. */
  async change(): Promise<void> {
    const home = this.#home;
    const { added, grown } = home.layout;
    const { suspended, standby, fullPool } = home.layout.extras ?? {};
    if (suspended !== undefined) setInInventory(home.stage, suspended, 'backup.mode', 'suspend');
    if (standby !== undefined)
      setInInventory(home.stage, standby, 'standby', {
        node: home.running(standby)?.node === 'pve2' ? 'pve1' : 'pve2',
      });
    home.grow(grown);
    await home.create(added);
    if (fullPool !== undefined) home.fillPool(fullPool.node, fullPool.share);
    this.guests = [...this.guests.map((guest) => (guest.vmid === grown.vmid ? grown : guest)), added];
    this.#promised = [];
    await home.work();
    const text = await home.init();
    // A later `init` reports only on the guests that it adds.
    if (READY.test(text)) await this.#notePromise(text, [added]);
  }

  async nights(count: number): Promise<void> {
    const home = this.#home;
    for (let night = 0; night < count; night += 1) {
      const since = home.now;
      await home.night();
      await this.#backups.noteNight(this.guests, since);
      for (const name of this.#promised)
        if (!home.hasSafeBackup(name))
          this.faults.add(`23: ${name} was called ready, but has no new backup elsewhere`);
      await this.#checkDisks(1);
      if (home.nodesOn().length === home.layout.nodes.length) this.#checkSilence();
      await home.obey();
    }
  }

  /** A check becomes outdated, a mode is changed, and a backup hangs once. Then the owner removes ProxWarden. */
  async lastNights(): Promise<void> {
    await this.#backups.beginTroubles(this.guests);
    await this.nights(1);
    this.#home.stage.lab.storages.backupFaults.clear();
    await this.nights(1);
    this.#backups.checkGaps();
    await this.#backups.checkRemoval();
  }

  /** The guests that `audit` expects to recover if their node fails. This owner accepts no outdated backup. */
  async predicted(): Promise<Set<string>> {
    const { stage } = this.#home;
    stage.who = 'pve2';
    const { nodes, notVerified } = Audit.parse(await stage.json(['audit']));
    this.#doubtful = new Map(
      notVerified.flatMap(({ container, key, text }) =>
        key === 'size' ? [[container, /pve\d/.exec(text)?.[0] ?? '']] : [],
      ),
    );
    const all = nodes
      .flatMap(({ containers }) => containers)
      .filter(({ container }) => !this.#doubtful.has(container));
    const recovering = all.filter(
      ({ outcome, commands }) => outcome !== 'stays-down' && !commands.join().includes('--accept-data-loss'),
    );
    return new Set(recovering.map(({ container }) => container));
  }

  async outage(recovering: ReadonlySet<string>): Promise<void> {
    const home = this.#home;
    const { failing } = home.layout;
    const since = home.now;
    this.#promised = [];
    await home.steps(`kill ${failing}`);
    for (let minute = 0; minute < 4; minute += 1) await home.poll();
    const alerts = this.#toldSince(since);
    if (
      !alerts.includes(`failover --node ${failing}`) &&
      this.#ofFailing().some(({ name }) => recovering.has(name))
    )
      this.faults.add('17: no alert names the command that recovers the node');
    await home.type(`failover --node ${failing}`);
    await home.work();
    for (const node of home.layout.isZfs ? home.nodesOn() : [])
      if (!home.stage.lab.storages.archives.some((each) => each.node === node && each.at >= since))
        this.#leftByRestores.set(node, Math.max(home.usage(node, 'local').free, POOL_STOP));
    for (const { name, used } of this.#ofFailing()) {
      const isUp = home.running(name) !== undefined;
      // `audit` has promised such a VM on the condition that its data fits, and the lab knows whether it does.
      const target = this.#doubtful.get(name);
      const isPromised =
        target === undefined
          ? recovering.has(name)
          : isUp || used <= home.usage(target, poolOf(home.layout)).free - POOL_RESERVE;
      if (isUp !== isPromised)
        this.faults.add(`13: ${name} ${isUp ? 'recovers' : 'stays down'}, against the prediction of audit`);
      if (!isUp && !this.#toldSince(since).includes(name))
        this.faults.add(`17: ${name} is down, and no alert names it`);
    }
  }

  async failBack(): Promise<void> {
    const home = this.#home;
    const { failing } = home.layout;
    await home.steps(`revive ${failing}`, 'wait 2m');
    await home.poll();
    await home.work();
    const away = (): string[] =>
      this.#ofFailing().flatMap(({ name }) => (home.running(name)?.node === failing ? [] : name));
    const moved = away();
    // A refusal names the archives that can go, and each failback makes space for the next.
    for (let attempt = 0; attempt < 3 && away().length > 0; attempt += 1) {
      const { text } = await home.type(`failback --node ${failing}`);
      if (attempt === 0) Object.assign(this.counts, { moved: moved.length, late: away().length });
      // The owner moves the other data away if a refusal asks for space on its node.
      const { node: full } = home.layout.extras?.fullPool ?? {};
      if (full !== undefined && new RegExp(`free \\S+ \\S+ on [^;]*${full}`, 'i').test(text))
        home.otherData = 0;
      const asked = [...text.matchAll(ASKS_FOR_VERIFICATION)].map(([, volid]) => volid);
      for (const archive of home.stage.lab.storages.archives)
        if (asked.includes(archive.volid)) archive.verification = 'ok';
      // As a last step, the owner gives up an original that cannot be archived.
      const losses =
        attempt < 2 ? [] : text.matchAll(/`proxwarden\s+(failback\s+\S+\s+--accept-loss\s+changes:\d+)`/g);
      for (const line of new Set([...losses].map(([, words = '']) => words.replaceAll(/\s+/g, ' ')))) {
        this.counts.givenUp += 1;
        await home.type(line);
      }
      await home.work();
      await home.obey();
    }
    for (const name of away()) this.faults.add(`15: ${name} does not return to ${failing}`);
    // A failback may use half of the reserve.
    await this.#checkDisks(0.5);
    for (const name of moved.filter((each) => !away().includes(each)))
      await home.type(`cleanup ${name} --now --yes ${name}`);
    await home.obey();
    if (home.messages.some(({ text }) => /`proxwarden cleanup [^`]+`, and then `proxwarden init`/.test(text)))
      await home.init();
    await home.work();
    home.lowest.clear();
    this.#leftByRestores.clear();
    this.#exposedSince.clear();
  }

  async jobs(): Promise<string> {
    const { stage } = this.#home;
    const { data } = Jobs.parse(JSON.parse(await stage.run(stage.lab.admin('GET', '/cluster/backup', []))));
    return JSON.stringify(data.map(({ id, vmid, all, storage }) => ({ id, vmid, all, storage })));
  }

  async checkLeftovers(jobsBefore: string | null): Promise<void> {
    const home = this.#home;
    const told = home.messages.map(({ text }) => text).join('\n');
    if (jobsBefore !== null && (await this.jobs()) !== jobsBefore)
      this.faults.add('15: the backup jobs have changed');
    for (const { name, vmid, node } of this.guests) {
      const copy = home.running(name);
      if (copy?.node !== node) continue;
      if (copy.vmid !== vmid) this.faults.add(`15: ${name} has the vmid ${copy.vmid}, which nobody chose`);
      const copies = home.stage.labs
        .containers()
        .filter(
          (each) =>
            each.hostname === name &&
            !(name === home.layout.extras?.standby && standbyVmids(vmid).includes(each.vmid)),
        );
      if (copies.length > 1 && copy.vmid === vmid)
        this.faults.add(`15: ${name} has ${copies.length} copies after the cleanup`);
      // On a shared storage, they are the owner's history.
      for (const { volid, vmid: of, node: at, notes } of home.archivesOf(name))
        if (
          at !== null &&
          (!copies.some((each) => each.vmid === of) || notes.includes('kept archive')) &&
          !told.includes(volid)
        )
          this.faults.add(`15: ${volid} stays on ${at} without being named`);
    }
  }

  #ofFailing(): Guest[] {
    return this.guests.filter(({ node }) => node === this.#home.layout.failing);
  }

  /** The notifications since then. */
  #toldSince(since: number): string {
    return this.#home.messages
      .flatMap(({ at, title, text }) => (at >= since && !title.startsWith('$') ? text : []))
      .join('\n');
  }

  /** `share`: how much of the reserve must have stayed free. */
  async #checkDisks(share: number): Promise<void> {
    const home = this.#home;
    const { nodes, isZfs, backupsOn, jobKeeps } = home.layout;
    for (const { name, system } of nodes) {
      const [free = Infinity, pool = Infinity] = ['local', poolOf(home.layout)].map((id) =>
        home.lowest.get(`${name}/${id}`),
      );
      // On ZFS, the guests share the system disk. Without archives there, only restores take its space.
      const isOnlyPool = isZfs && backupsOn !== 'local';
      const reserve = share * (isOnlyPool ? POOL_STOP : reserveOf(isZfs ? 0 : system));
      // Nothing can stop the owner's job, so an alert must name it.
      const isOwnersFault =
        backupsOn === 'local' && jobKeeps !== null && /\bjob nightly\b/.test(this.#toldSince(0));
      if (free < Math.min(reserve, this.#leftByRestores.get(name) ?? Infinity) && !isOwnersFault)
        this.faults.add(`23: the system disk of ${name} falls below its reserve`);
      if (pool <= 0 && !(isZfs && isOwnersFault)) this.faults.add(`23: the pool of ${name} runs full`);
    }
  }

  /** A guest that could not be recovered is named within a day, and its last mention is no all-clear. */
  #checkSilence(): void {
    const home = this.#home;
    for (const { name } of this.guests) {
      if (home.hasSafeBackup(name, 2)) this.#exposedSince.delete(name);
      else if (!this.#exposedSince.has(name)) this.#exposedSince.set(name, home.now);
      const since = this.#exposedSince.get(name);
      if (since === undefined || home.now - since < 0.9 * DAY_MS) continue;
      const last = home.messages.findLast(({ title, text }) => !title.startsWith('$') && text.includes(name));
      if (last === undefined || (/^(Resolved|Fixed)/.test(last.title) && last.title.includes(name)))
        this.faults.add(
          `17: ${name} has no backup elsewhere, and ${last === undefined ? 'no alert names it' : `the phone shows "${last.title}"`}`,
        );
    }
  }
}
