import type { Lan } from './cluster/node-state.ts';
import { followOtherLabs } from './hosted.ts';
import { Lab } from './lab.ts';
import type { WorldSpec } from './spec.ts';
import type { SharedArchives } from './storage/shared-archives.ts';
import type {
  LabControl,
  LabEvent,
  LabOptions,
  LabRequest,
  LabResponse,
  LabStatus,
  RunningCopy,
  Violation,
} from './types.ts';

/** Opens one lab per world. The labs are independent but see the same backups, and one object controls them all. */
export function openLabs(
  [world, ...more]: readonly WorldSpec[],
  options: Pick<LabOptions, 'clock' | 'speed' | 'randomHex'>,
): LabControl {
  if (world === undefined) throw new Error('a lab needs a world');
  const shelves: SharedArchives = new Map();
  const lan: Lan = new Map();
  const first = new Lab({ ...options, world, lan, shelves });
  if (more.length === 0) return first;
  const { checker } = first;
  const others = more.map((spec) => ({
    spec,
    lab: new Lab({ ...options, world: spec, lan, shelves, checker }),
  }));
  followOtherLabs([{ spec: world, lab: first }, ...others]);
  return new MultiLab(
    first,
    others.map(({ lab }) => lab),
  );
}

/** The labs share a checker, so each reports all violations. */
class MultiLab implements LabControl {
  readonly #labs: readonly LabControl[];
  readonly #first: LabControl;

  constructor(first: LabControl, others: readonly LabControl[]) {
    this.#first = first;
    this.#labs = [first, ...others];
  }

  handle(node: string, request: LabRequest): Promise<LabResponse> {
    return this.#of(node).handle(node, request);
  }
  kill(node: string): void {
    this.#of(node).kill(node);
  }
  revive(node: string): void {
    this.#of(node).revive(node);
  }
  shutdown(node: string): void {
    this.#of(node).shutdown(node);
  }
  reboot(node: string): void {
    this.#of(node).reboot(node);
  }
  cut(node: string): void {
    this.#of(node).cut(node);
  }
  mendNetwork(node: string): void {
    this.#of(node).mendNetwork(node);
  }
  expectOne(node: string): void {
    this.#of(node).expectOne(node);
  }
  setDevice(device: 'votes' | 'away'): void {
    this.#first.setDevice(device);
  }
  hang(node: string): void {
    this.#of(node).hang(node);
  }
  unhang(node: string): void {
    this.#of(node).unhang(node);
  }
  breakService(hostname: string, node?: string): void {
    for (const lab of this.#labs) lab.breakService(hostname, node);
  }
  mendService(hostname: string): void {
    for (const lab of this.#labs) lab.mendService(hostname);
  }
  fill(storage: string): void {
    for (const lab of this.#labs) lab.fill(storage);
  }
  drain(storage: string): void {
    for (const lab of this.#labs) lab.drain(storage);
  }
  unmount(storage: string, node?: string): void {
    for (const lab of this.#at(node)) lab.unmount(storage, node);
  }
  mount(storage: string, node?: string): void {
    for (const lab of this.#at(node)) lab.mount(storage, node);
  }
  verify(volid: string, result: 'ok' | 'failed'): void {
    this.#first.verify(volid, result);
  }
  plug(node: string): 'on' | 'off' {
    return this.#of(node).plug(node);
  }
  setPlug(node: string, power: 'on' | 'off'): void {
    this.#of(node).setPlug(node, power);
  }
  startByHand(vmid: number, node?: string): Promise<void> {
    return this.#having(vmid, node).startByHand(vmid, node);
  }
  stopByHand(vmid: number, node?: string): Promise<void> {
    return this.#having(vmid, node).stopByHand(vmid, node);
  }
  unlockByHand(vmid: number): Promise<void> {
    return this.#having(vmid).unlockByHand(vmid);
  }
  pct(node: string, args: readonly string[]): ReturnType<LabControl['pct']> {
    return this.#of(node).pct(node, args);
  }
  shell(...asked: Parameters<LabControl['shell']>): ReturnType<LabControl['shell']> {
    return this.#of(asked[0]).shell(...asked);
  }
  running(host?: string): readonly RunningCopy[] {
    return this.#labs.flatMap((lab) => lab.running(host));
  }
  onChange(listener: () => void): void {
    for (const lab of this.#labs) lab.onChange(listener);
  }
  status(): LabStatus {
    const all = this.#labs.map((lab) => lab.status());
    return {
      qdevice: null,
      nodes: this.nodeStatus(),
      containers: all.flatMap(({ containers }) => containers),
      // All labs see the same storage.
      backups: all[0]?.backups ?? [],
      violations: this.violations,
    };
  }
  nodeStatus(): LabStatus['nodes'] {
    return this.#labs.flatMap((lab) => lab.nodeStatus());
  }
  get violations(): readonly Violation[] {
    return this.#first.violations;
  }
  get events(): readonly LabEvent[] {
    return this.#labs.flatMap((lab) => lab.events).toSorted((a, b) => a.at - b.at);
  }
  close(): void {
    for (const lab of this.#labs) lab.close();
  }

  #of(node: string): LabControl {
    return this.#at(node)[0] ?? this.#first;
  }

  #at(node: string | undefined): readonly LabControl[] {
    if (node === undefined) return this.#labs;
    return this.#labs.filter((lab) => lab.nodeStatus().some(({ name }) => name === node));
  }

  #having(vmid: number, node?: string): LabControl {
    const has = (lab: LabControl): boolean => lab.status().containers.some((guest) => guest.vmid === vmid);
    return this.#at(node).find(has) ?? this.#first;
  }
}
