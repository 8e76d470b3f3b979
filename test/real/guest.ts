/** A container of a sequence. It serves one page, which shows whose data a copy has. */
import assert from 'node:assert/strict';
import type { Cluster, Params } from './cluster.ts';
import type { Driver } from './driver.ts';
import type { Copy } from './observer.ts';
import { until, type Patience } from './wait.ts';

/** Originals are numbered from here. Their copies end in the same digits. */
export const FIRST_VMID = 9101;

export interface ContainerOptions {
  readonly node: string;
  /** Default: true. */
  readonly onboot?: boolean;
  /** Default: the local storage. */
  readonly storage?: string;
  /** Further parameters of `POST /nodes/NODE/lxc`. */
  readonly params?: Params;
}

export class Guest {
  readonly name: string;
  /** The vmid of the original. */
  readonly vmid: number;
  readonly address: string;
  readonly #driver: Driver;

  constructor(driver: Driver, name: string, vmid: number, address: string) {
    this.#driver = driver;
    this.name = name;
    this.vmid = vmid;
    this.address = address;
  }

  /** The running copies, according to the observer. */
  copies(): Copy[] {
    return this.#driver.observer.running().filter(({ name }) => name === this.name);
  }

  /** The marker that the responding copy serves; null: no copy responds. */
  read(): Promise<string | null> {
    return this.#driver.readPage(this.address);
  }

  /** Writes a marker to the disk of a copy. Default: the only running one. */
  async write(marker: string, copy?: Copy): Promise<void> {
    const [target, other] = copy === undefined ? this.copies() : [copy];
    assert.ok(target !== undefined && other === undefined, `${this.name} must have one running copy`);
    await this.#driver.writePage(target, this.address, marker);
  }

  /** The copy that responds, with its marker; null unless exactly one copy is reachable and responds. */
  async responding(): Promise<(Copy & { readonly marker: string }) | null> {
    const marker = await this.read();
    const [copy, other] = this.copies().filter(({ node }) => !this.#driver.observer.isDisconnected(node));
    return marker === null || copy === undefined || other !== undefined ? null : { ...copy, marker };
  }

  /** Waits until a copy responds, and asserts its properties. */
  async expect(
    wanted: { readonly node?: string; readonly vmid?: number; readonly marker?: string },
    patience: Patience = { seconds: 60 },
  ): Promise<Copy> {
    const copy = await until(this.#driver, `${this.name} responds`, () => this.responding(), patience);
    assert.deepEqual(copy, { ...copy, ...wanted });
    return copy;
  }
}

/** Creates and starts the sequence's `index`th container. Its first marker is its name. */
export async function createContainer(
  driver: Driver,
  cluster: Cluster,
  { name, index, node, onboot = true, storage, params }: ContainerOptions & { name: string; index: number },
): Promise<Guest> {
  const { site } = driver;
  const ip = site.guestAddresses[index];
  assert.ok(ip !== undefined, `the config has no address for guest number ${index + 1}`);
  const guest = new Guest(driver, name, FIRST_VMID + index, ip.replace(/\/.*/, ''));
  await cluster.call('POST', `/nodes/${node}/lxc`, {
    vmid: guest.vmid,
    hostname: name,
    ostemplate: site.template,
    rootfs: `${storage ?? site.storage.local}:${site.diskGiB}`,
    memory: 128,
    swap: 0,
    unprivileged: 1,
    onboot: onboot ? 1 : 0,
    net0: `name=eth0,bridge=${site.bridge},ip=${ip}`,
    ...params,
  });
  await cluster.call('POST', `/nodes/${node}/lxc/${guest.vmid}/status/start`);
  await until(driver, `the observer sees ${name}`, () => guest.copies().length === 1, { seconds: 60 });
  await guest.write(name);
  await guest.expect({ node, marker: name });
  await until(driver, `the cluster lists ${name} as running`, async () =>
    (await cluster.guests(node)).some(({ vmid, status }) => vmid === guest.vmid && status === 'running'),
  );
  return guest;
}
