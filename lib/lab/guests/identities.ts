/**
 * The `uid` and `rtime` in a config's `meta`, by which Proxmox VE 9.3 recognizes a guest (Proxmox's source;
 * unmeasured).
 */

import { hasIdentities } from '../release.ts';
import type { World } from '../world.ts';
import { changedConfig, formatConfig, parseConfig, parseProperties, type GuestConfig } from './config.ts';
import { KINDS } from './kind.ts';

interface Identity {
  readonly uid: string;
  readonly rtime: number;
}

interface Restore {
  readonly node: string;
  readonly vmid: number;
  readonly unique: boolean;
  readonly allowsMismatch: boolean;
}

export function identityIn(config: GuestConfig | null): Identity | undefined {
  const meta = config?.values.get('meta');
  if (meta === undefined) return undefined;
  const { uid, rtime = 0 } = Object.fromEntries(parseProperties(meta));
  return uid === undefined ? undefined : { uid, rtime: Number(rtime) };
}

export class Identities {
  readonly #world: World;
  /** By vmid, the uid of the backup whose restore has not finished. */
  readonly #pending = new Map<number, string>();

  constructor(world: World) {
    this.#world = world;
  }

  /** The config as that node writes it. The guest keeps its identity or gets one; an older node drops it. */
  written(node: string, vmid: number, config: GuestConfig): GuestConfig {
    const { core } = this.#world;
    if (!hasIdentities(this.#world, node))
      return identityIn(config) === undefined ? config : changedConfig(config, new Map([['meta', null]]));
    const newUid = (): string => core.randomHex(10).replaceAll(/[0189]/g, 'x');
    return withIdentity(config, identityIn(this.#config(node, vmid)) ?? { uid: newUid(), rtime: core.now() });
  }

  /** Begins a restore over `old`, and returns why it is refused; null: it may continue. */
  beginRestore(
    { node, vmid, allowsMismatch }: Restore,
    old: GuestConfig | null,
    archived: GuestConfig,
  ): string | null {
    const [own, uid] = [identityIn(old)?.uid, identityIn(archived)?.uid];
    const isRepeated = this.#pending.get(vmid) === uid;
    this.#pending.delete(vmid);
    if (uid === undefined || !hasIdentities(this.#world, node)) return null;
    if (own === undefined || isRepeated) this.#pending.set(vmid, uid);
    if (this.#pending.has(vmid) || own === uid || allowsMismatch) return null;
    const { word } = KINDS[this.#world.guests.kindOf(vmid)];
    return `backup belongs to another guest: its uid '${uid}' differs from uid '${own ?? ''}' of the existing ${word} ${vmid} - use 'allow-identity-mismatch' to overwrite the ${word} anyway`;
  }

  /** A guest that had no identity gets the backup's, unless another guest of the cluster has it. */
  endRestore({ node, vmid, unique }: Restore): void {
    const { cfs, core } = this.#world;
    const uid = this.#pending.get(vmid);
    this.#pending.delete(vmid);
    if (uid === undefined || unique) return;
    if (cfs.all().some((other) => identityIn(this.#config(other.node, other.vmid))?.uid === uid)) return;
    cfs.write(node, vmid, formatConfig(withIdentity(this.#config(node, vmid), { uid, rtime: core.now() })));
  }

  #config(node: string, vmid: number): GuestConfig {
    return parseConfig(this.#world.cfs.read(node, vmid) ?? '');
  }
}

function withIdentity(config: GuestConfig, { uid, rtime }: Identity): GuestConfig {
  const others = (config.values.get('meta')?.split(',') ?? []).filter((part) => !/^(uid|rtime)=/.test(part));
  const meta = [...others, `rtime=${Math.round(rtime)}`, `uid=${uid}`].join();
  return changedConfig(config, new Map([['meta', meta]]));
}
