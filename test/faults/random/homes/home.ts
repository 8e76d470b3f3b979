/** A drawn home in the lab, with an owner who sees only the terminal and the phone, and runs the commands that they print. */

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Archive } from '../../../../lib/lab/storage/storage.ts';
import { overheadOf } from '../../../../lib/lab/storage/types.ts';
import { DAY_MS } from '../../../../lib/util/units.ts';
import { nodeHome, PHONE, type Replies } from '../../../integration/cli/init-node-stage.ts';
import { runJobCommands, uninstall } from '../../../integration/cli/owner-acts.ts';
import { mib, poolOf, worldOf, type Guest, type Layout } from './layout.ts';

const GIB = 2 ** 30;
const MAX_POLLS = 200;
const MAX_INITS = 4;
/** The output of an `init` that changes only the number of archives, and so leaves the earlier promise as it is. */
const MORE_ARCHIVES = /^The nodes keep only [^?]*\? The changes are made\./;

type NodeHome = Awaited<ReturnType<typeof nodeHome>>;

export interface Message {
  readonly at: number;
  readonly title: string;
  readonly text: string;
}

export class Home {
  readonly layout: Layout;
  readonly stage: NodeHome['stage'];
  readonly steps: NodeHome['steps'];
  /** The notifications, and the outputs of commands under their command line. */
  readonly messages: Message[] = [];
  /** By `node/storage`: the least free space since the last reset, in GiB. */
  readonly lowest = new Map<string, number>();
  readonly #run: NodeHome['run'];
  readonly #t: TestContext;
  #obeyed = 0;
  #backupCommands = 0;
  /** How often the owner has followed the advice to make the job smaller. */
  jobChanges = 0;
  /** The GiB of other data in the pool that `fillPool` has filled. */
  otherData = 0;

  static async build(t: TestContext, layout: Layout): Promise<Home> {
    return new Home(t, layout, await nodeHome(t, worldOf(layout)));
  }

  private constructor(t: TestContext, layout: Layout, { stage, steps, run }: NodeHome) {
    this.#t = t;
    [this.layout, this.stage, this.steps, this.#run] = [layout, stage, steps, run];
    const { onReceived } = stage.ntfy;
    stage.ntfy.onReceived = (message) => {
      onReceived?.(message);
      this.#record(message.title, message.message);
    };
    const { program } = stage;
    stage.program = (start) => {
      if (start.argv[0] === 'backup') this.#backupCommands += 1;
      return program(start);
    };
    const { storages } = stage.lab;
    // The lab gives the overhead of ext4 only to restored containers, but an overwritten original frees it too.
    for (const { vmid, node, disk } of layout.guests.filter(({ kind }) => kind === 'ct'))
      Object.assign(this.#diskOf(vmid), overheadOf(storages.demand(poolOf(layout), node), mib(disk)));
    // A disk is fullest when a backup ends, or a copy arrives.
    const { partialArchives } = storages;
    const [endBackup, addArchive] = [
      partialArchives.delete.bind(partialArchives),
      storages.addArchive.bind(storages),
    ];
    partialArchives.delete = (file) => (this.measure(), endBackup(file));
    storages.addArchive = (archive) => (addArchive(archive), this.measure());
  }

  get now(): number {
    return this.stage.clock.now();
  }

  #record(title: string, text: string): void {
    this.messages.push({ at: this.now, title, text: `${title}: ${text}`.replaceAll(/\s+/g, ' ') });
  }

  nodesOn(): string[] {
    return this.stage.lab.nodeStatus().flatMap(({ name, power }) => (power === 'on' ? name : []));
  }

  /** The size and the free space of a storage, in GiB. */
  usage(node: string, id: string): { readonly size: number; readonly free: number } {
    const { storages } = this.stage.lab;
    const { total, avail } = storages.usage(storages.demand(id, node), node);
    return { size: total / GIB, free: avail / GIB };
  }

  measure(): void {
    for (const { name } of this.layout.nodes)
      for (const id of ['local', poolOf(this.layout)]) {
        const key = `${name}/${id}`;
        this.lowest.set(key, Math.min(this.usage(name, id).free, this.lowest.get(key) ?? Infinity));
      }
  }

  running(name: string): { readonly vmid: number; readonly node: string } | undefined {
    return this.stage.labs.running().find(({ hostname }) => hostname === name);
  }

  archivesOf(name: string): Archive[] {
    return this.stage.lab.storages.archives.filter(({ content }) => content.identity.endsWith(`-${name}`));
  }

  /** Whether a backup of the running guest from the last `days` would survive its node. */
  hasSafeBackup(name: string, days = 1): boolean {
    const copy = this.running(name);
    return this.archivesOf(name).some(
      ({ vmid, node, at }) => vmid === copy?.vmid && node !== copy.node && this.now - at < days * DAY_MS,
    );
  }

  async type(
    line: string,
    replies: Replies = [[/./, 'yes']],
  ): Promise<{ code: number | null; text: string }> {
    const result = await this.#run(line, replies);
    this.#record(`$ ${line}`, result.text);
    return result;
  }

  /** Runs `init`, and again after the commands that it has printed for a volume. Returns its last promise. */
  async init(round = 1): Promise<string> {
    const replies: Replies = [[/Disable the job/, this.layout.givesUpJob ? 'yes' : 'no'], ...PHONE];
    const { text } = await this.type('init', replies);
    const lastPlan = text.replace(/^.*replace those above/s, '');
    const [smallerJob] = /A smaller backup job .*?`proxwarden init`/.exec(lastPlan) ?? [];
    if (smallerJob !== undefined) {
      assert.ok((this.jobChanges += 1) < 2 * MAX_INITS, `init keeps asking for a smaller job: ${text}`);
      await runJobCommands(this.stage, smallerJob);
      const later = await this.init(round);
      return MORE_ARCHIVES.test(later) ? text : later;
    }
    const volumes = [...lastPlan.matchAll(/run this on (pve\d), .*?(lvcreate|lvextend) .*?-[VL] \+?(\d+)G/g)];
    assert.ok(volumes.length === 0 || round < MAX_INITS, `init keeps asking for volumes: ${text}`);
    for (const [, node = '', command, gib] of volumes) {
      const storage = this.stage.lab.storages.demand(`proxwarden-${node}`, node);
      const hasVolume = storage.within !== undefined;
      assert.equal(command, hasVolume ? 'lvextend' : 'lvcreate', `on ${node}: ${text}`);
      Object.assign(storage, {
        within: poolOf(this.layout),
        sizeMiB: mib(Number(gib)) + (hasVolume ? (storage.sizeMiB ?? 0) : 0),
        sizeMiBOn: undefined,
      });
    }
    if (volumes.length > 0) return this.init(round + 1);
    // The first nightly backup of a new guest starts ten minutes after its first poll.
    await this.poll();
    await this.steps('wait 10m');
    await this.work();
    return text;
  }

  /** Deletes the archives that the new messages name, and runs `init` if a notification asks for it. */
  async obey(): Promise<void> {
    await this.#excludeStandbys();
    const news = this.messages.slice(this.#obeyed);
    for (const { volid, node, storage } of this.stage.lab.storages.archives) {
      const at = node ?? 'pve2';
      if (!this.nodesOn().includes(at) || !news.some(({ text }) => text.includes(`pvesm free ${volid}`)))
        continue;
      this.stage.rules.pruned(volid);
      await this.steps(
        `api DELETE /nodes/${at}/storage/${storage}/content/${encodeURIComponent(volid)}`,
        'wait 5s',
      );
    }
    const isAsked = news.some(
      ({ title, text }) => !title.startsWith('$') && text.includes('`proxwarden init`'),
    );
    if (isAsked && this.nodesOn().length === this.layout.nodes.length) await this.init();
    this.#obeyed = this.messages.length;
  }

  /** That alert has the command for the job, and refers to `doctor` for the archives. */
  async #excludeStandbys(): Promise<void> {
    const advice = /`proxwarden doctor --verbose` lists [^`]*`(pvesh set \S+ --exclude [\d,]+)`/;
    const command = this.messages
      .slice(this.#obeyed)
      .flatMap(({ title, text }) => (title.startsWith('$') ? [] : (advice.exec(text)?.[1] ?? [])))
      .at(-1);
    if (command === undefined) return;
    await runJobCommands(this.stage, command);
    await this.type('doctor --verbose');
  }

  async poll(): Promise<void> {
    await this.steps(`cron on ${this.nodesOn().join(' ')}`, 'join', 'join');
    this.measure();
  }

  /** The service polls until two polls in a row have found nothing to do. It skips those during a backup or a copy. */
  async work(): Promise<void> {
    const { lab, labs } = this.stage;
    const isWriting = (): boolean =>
      lab.busyNodes.length > 0 ||
      this.nodesOn().some((node) => lab.storages.partialBytes(`proxwarden-${node}`, node) > 0);
    // A backup that is refused changes nothing, but the next guest has its turn.
    const deeds = (): number => labs.calls.length + lab.events.length + this.#backupCommands;
    for (let [quiet, polls] = [0, 0]; quiet < 2; polls += 1) {
      assert.ok(polls < MAX_POLLS, 'the backups and their copying do not end');
      const before = deeds();
      await this.poll();
      await this.steps('wait 5s');
      while (isWriting()) await this.steps('wait 1m');
      quiet = deeds() === before ? quiet + 1 : 0;
    }
  }

  /** Time passes until the work of the next night is done, and the owner has read the phone on the day after it. */
  async night(): Promise<void> {
    for (const hour of [21, 24.5, 32]) {
      const midnight = new Date(this.now - (hour > 24 ? 12 * 3_600_000 : 0)).setHours(0, 0, 0, 0);
      await this.stage.clock.advanceTo(Math.max(midnight + hour * 3_600_000, this.now));
      if (hour > 24 || this.layout.jobKeeps !== null) await this.work();
    }
  }

  /** The owner creates a VM, and fills it. */
  async create({ vmid, name, node, disk, used, memory }: Guest): Promise<void> {
    const config = `memory=${mib(memory)} onboot=1 agent=enabled=1 net0=virtio,bridge=vmbr0 scsi0=${poolOf(this.layout)}:${disk}`;
    await this.steps(`api POST /nodes/${node}/qemu vmid=${vmid} name=${name} ${config}`, 'wait 20s');
    const host = `10.0.0.${vmid}`;
    const services = [{ kind: 'http', host, port: 80 } as const];
    this.#diskOf(vmid).content = {
      identity: `vm-${name}`,
      usedMiB: mib(used),
      services,
      system: { agent: true, address: `${host}/24` },
    };
    await this.steps(`start ${vmid} by hand`, 'wait 1m');
  }

  fillPool(node: string, share: number): void {
    const storage = poolOf(this.layout);
    const { system = 0, pool = 0 } = this.layout.nodes.find(({ name }) => name === node) ?? {};
    const size = pool + (this.layout.isZfs ? system : 0);
    this.otherData = Math.max(this.usage(node, storage).free - (1 - share) * size, 0);
    this.stage.lab.storages.partialArchives.add({
      storage,
      node,
      since: 0,
      bytes: () => Math.round(this.otherData * GIB),
    });
  }

  async uninstall(): Promise<string> {
    const text = await uninstall(this.#t, this.stage);
    this.#record('$ uninstall', text);
    return text;
  }

  grow({ vmid, used }: Guest): void {
    const disk = this.#diskOf(vmid);
    disk.content = { ...disk.content, usedMiB: mib(used) };
  }

  #diskOf(vmid: number) {
    return (
      this.stage.lab.storages.disks.find((disk) => disk.vmid === vmid) ?? assert.fail(`${vmid} has no disk`)
    );
  }
}
