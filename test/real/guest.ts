/** A container or VM of a sequence. It serves one page, which shows whose data a copy has. */

import assert from 'node:assert/strict';
import { pathOf, type Cluster, type Params } from './cluster.ts';
import type { Kind } from './combination.ts';
import type { Driver, Site } from './driver.ts';
import type { Copy } from './observer.ts';
import { until, type Patience } from './wait.ts';

/** Originals are numbered from here. Their copies end in the same digits. */
export const FIRST_VMID = 9101;

/** How long a guest may take to respond after its start. A VM may be emulated. */
export const BOOT_SECONDS: Readonly<Record<Kind, number>> = { container: 60, vm: 300 };

export interface GuestOptions {
  readonly node: string;
  /** Default: true. */
  readonly onboot?: boolean;
  /** Default: the local storage. */
  readonly storage?: string;
  /** Further parameters of `POST /nodes/NODE/lxc` or `…/qemu`. */
  readonly params?: Params;
}

export class Guest {
  readonly kind: Kind;
  readonly name: string;
  /** The vmid of the original. */
  readonly vmid: number;
  readonly address: string;
  readonly #driver: Driver;

  constructor(driver: Driver, kind: Kind, name: string, vmid: number, address: string) {
    this.#driver = driver;
    this.kind = kind;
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
    await this.#driver.writePage(copy ?? this.#onlyCopy(), this.address, marker);
  }

  /** From now on, the running copy writes the next number as its marker every second. */
  async startCounter(): Promise<void> {
    await this.#driver.startCounter(this.#onlyCopy(), this.address);
  }

  #onlyCopy(): Copy {
    const [copy, other] = this.copies();
    assert.ok(copy !== undefined && other === undefined, `${this.name} must have one running copy`);
    return copy;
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
    patience: Patience = { seconds: BOOT_SECONDS[this.kind] },
  ): Promise<Copy & { readonly marker: string }> {
    const copy = await until(this.#driver, `${this.name} responds`, () => this.responding(), patience);
    assert.deepEqual(copy, { ...copy, ...wanted });
    return copy;
  }
}

/** Creates and starts the sequence's `index`th guest. Its first marker is its name. */
export async function createGuest(
  driver: Driver,
  cluster: Cluster,
  options: GuestOptions & { readonly kind: Kind; readonly name: string; readonly index: number },
): Promise<Guest> {
  const { site } = driver;
  const { kind, name, index, node, onboot = true, storage = site.storage.local, params } = options;
  const ip = site.guestAddresses[index];
  assert.ok(ip !== undefined, `the config has no address for guest number ${index + 1}`);
  const guest = new Guest(driver, kind, name, FIRST_VMID + index, ip.replace(/\/.*/, ''));
  await cluster.call('POST', `/nodes/${node}/${kind === 'vm' ? 'qemu' : 'lxc'}`, {
    vmid: guest.vmid,
    onboot: onboot ? 1 : 0,
    ...(kind === 'vm' ? vmParams : containerParams)(site, name, storage, ip),
    ...params,
  });
  await cluster.call('POST', `${pathOf({ node, vmid: guest.vmid, kind })}/status/start`);
  // A VM is seen once it has sent a frame, and the request makes it send one.
  const isSeen = async (): Promise<boolean> => {
    if (kind === 'vm') await guest.read();
    return guest.copies().length === 1;
  };
  await until(driver, `the observer sees ${name}`, isSeen, { seconds: BOOT_SECONDS[kind] });
  await guest.write(name);
  await guest.expect({ node, marker: name });
  await until(driver, `the cluster lists ${name} as running`, async () =>
    (await cluster.guests(node)).some(({ vmid, status }) => vmid === guest.vmid && status === 'running'),
  );
  return guest;
}

function containerParams(site: Site, name: string, storage: string, ip: string): Params {
  return {
    hostname: name,
    ostemplate: site.template,
    rootfs: `${storage}:${site.diskGiB}`,
    memory: 128,
    swap: 0,
    unprivileged: 1,
    net0: `name=eth0,bridge=${site.bridge},ip=${ip}`,
  };
}

function vmParams({ vm, bridge }: Site, name: string, storage: string, ip: string): Params {
  assert.ok(vm !== undefined, 'the config has no vm.image');
  return {
    name,
    memory: 512,
    agent: 1,
    scsihw: 'virtio-scsi-single',
    scsi0: `${storage}:0,import-from=${vm.image}`,
    boot: 'order=scsi0',
    ide2: `${storage}:cloudinit`,
    ipconfig0: `ip=${ip}`,
    net0: `virtio,bridge=${bridge}`,
    ...vm.params,
  };
}
