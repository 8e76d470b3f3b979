/** Reads a guest's config, from the API or from the file inside an archive. */

import type * as z from 'zod';
import { isUnchecked } from '../../model/cluster/config-keys.ts';
import type { ArchivedConfig, Mount } from '../../model/cluster/guest-config.ts';
import type { GuestKind } from '../../model/cluster/guest-kind.ts';
import { isSmbiosUuid } from '../../model/cluster/nets.ts';
import { configText } from '../../util/text.ts';
import {
  nameIn,
  memoryBytes,
  netOf,
  numberedEntries,
  parsePropertyString,
  sizeBytes,
} from './config-lines.ts';
import { vmFacts } from './parse-vm.ts';
import type { GuestConfig } from './raw-config.ts';
import { isOn } from './scalars.ts';
import type { ConfigReply } from './schemas.ts';

export interface ConfigFacts {
  readonly hostname: string;
  readonly onboot: boolean;
  readonly lock: string | null;
  readonly protection: boolean;
  readonly template: boolean;
  /**
   * What identifies the guest, in upper case: its MAC addresses or, for a VM without a virtual NIC, its SMBIOS UUID.
   */
  readonly macs: readonly string[];
  /** A VM's SMBIOS UUID. */
  readonly uuid?: string | undefined;
  /** Static addresses, without prefix length. */
  readonly ips: readonly string[];
  readonly bridges: readonly string[];
  readonly description: string;
  readonly tags: readonly string[];
  /** Bytes; null: the config has no number there. */
  readonly memMax: number | null;
  /** The storages of the root disk and the mount points. */
  readonly storages: readonly string[];
  /** The parts of the config that can make a restore fail. */
  readonly config: ArchivedConfig;
}

/** A `netN` line. */
export interface Network {
  /** Static addresses, without prefix length. */
  readonly addresses: readonly string[];
  readonly gateways: readonly string[];
  /** The address is assigned by the network: DHCP, or IPv6 autoconfiguration. */
  readonly dynamic: boolean;
}

const MAC = /^(?:[0-9a-f]{2}:){5}[0-9a-f]{2}$/i;

export function configFromReply(reply: z.infer<typeof ConfigReply>): GuestConfig {
  const { lxc, ...rest } = reply;
  const values: Record<string, string> = {};
  for (const [key, value] of Object.entries(rest)) {
    if (typeof value === 'string') values[key] = value;
    else if (typeof value === 'number' || typeof value === 'boolean') values[key] = String(Number(value));
  }
  return { values, raw: (lxc ?? []).map(([key = '', value = '']) => ({ key, value })) };
}

/**
 * The config file has one line with this key for each NUL-separated value of the API's `env`. A restore by a token
 * keeps these lines.
 */
export const ENVIRONMENT = 'lxc.environment.runtime';

/**
 * Reads a config file as it is in /etc/pve and in archives: `key: value` lines, and the description as percent-encoded
 * comment lines. Snapshots and pending changes follow in `[sections]`, which are not the current config.
 */
export function configFromText(text: string): GuestConfig {
  const values: Record<string, string> = {};
  const raw: { key: string; value: string }[] = [];
  const description: string[] = [];
  for (const line of text.split(/\r?\n/)) {
    if (/^\[\S+\]\s*$/.test(line)) break;
    // Lines that a backup adds for its restore.
    if (/^#(?:qmdump|vzdump)#/.test(line)) continue;
    if (line.startsWith('#')) {
      description.push(decodeText(line.slice(1)));
      continue;
    }
    const [lxcStart = '', lxcKey] = /^(lxc\.[a-z0-9_.-]+)(?::| *=)/.exec(line) ?? [];
    if (lxcKey !== undefined) {
      const value = line.slice(lxcStart.length).trim();
      if (lxcKey !== ENVIRONMENT) raw.push({ key: lxcKey, value });
      else values['env'] = values['env'] === undefined ? value : `${values['env']}\0${value}`;
      continue;
    }
    const [start = '', key] = /^([a-z][a-z_-]*\d*):/.exec(line) ?? [];
    if (key === undefined) continue;
    // No regular expression here: an archive's config is untrusted, and a long run of blanks would make it backtrack.
    const value = line.slice(start.length).trim();
    if (key === 'description') description.push(decodeText(value));
    else values[key] = value;
  }
  if (description.length > 0) values['description'] = description.join('\n');
  return { values, raw };
}

/** Reverses the percent-encoding of comment lines; a stray `%` stays. */
function decodeText(text: string): string {
  return text.replaceAll(/(?:%[0-9A-Fa-f]{2})+/g, (bytes) =>
    Buffer.from(bytes.replaceAll('%', ''), 'hex').toString('utf8'),
  );
}

export function configFacts(guest: GuestConfig, type: GuestKind = 'lxc'): ConfigFacts {
  const { values } = guest;
  const facts = type === 'lxc' ? restoreFacts(guest) : vmFacts(guest);
  const config = {
    ...facts,
    ...writtenValues(values, facts),
    ...uncheckedKeys(guest, type),
    ...startupOf(values),
    ...(hasUid(guest) ? { hasUid: true as const } : {}),
  };
  const nets = numberedEntries(values, 'net').map(([, value]) => parsePropertyString(value));
  // A VM's addresses are only known from its cloud-init drive, and the key of its MAC address is the NIC's model.
  const addressed =
    type === 'lxc'
      ? nets
      : numberedEntries(values, 'ipconfig').map(([, value]) => parsePropertyString(value));
  const macs = nets.flatMap((net) => Object.values(net).filter((value) => MAC.test(value)));
  const [uuid] = smbiosUuid(values);
  return {
    hostname: nameIn(values[type === 'lxc' ? 'hostname' : 'name']) ?? '',
    onboot: isOn(values['onboot']),
    lock: nameIn(values['lock']),
    protection: isOn(values['protection']),
    template: isOn(values['template']),
    macs: (macs.length > 0 ? macs : smbiosUuid(values)).map((mac) => mac.toUpperCase()),
    ...(uuid === undefined ? {} : { uuid }),
    ips: addressed.flatMap((net) => [net['ip'], net['ip6']].flatMap(staticAddress)),
    bridges: [...new Set(config.nets.flatMap(({ bridge }) => bridge ?? []))],
    description: normalDescription(values['description'] ?? ''),
    tags: splitTags(values['tags']),
    memMax: memoryBytes(values),
    storages: [
      ...new Set(config.mounts.flatMap(({ source }) => nameIn(/^([^:/]+):/.exec(source)?.[1]) ?? [])),
    ],
    config,
  };
}

export function hasUid({ values }: GuestConfig): boolean {
  return parsePropertyString(values['meta'] ?? '')['uid'] !== undefined;
}

function writtenValues(
  values: GuestConfig['values'],
  { mounts, devices, vm }: ArchivedConfig,
): Pick<ArchivedConfig, 'written'> {
  const parts = vm?.media ?? [...devices, ...mounts.filter(({ kind }) => kind !== 'volume')];
  // A NUMA layout names each vCPU, so their number can't be lowered.
  const cores = vm?.cpus === undefined || 'numa0' in values ? [] : ['sockets', 'cores', 'vcpus'];
  const entries = [...parts.map(({ key }) => key), 'features', 'cicustom', ...cores].flatMap((key) => {
    const value = values[key];
    return value === undefined ? [] : [[key, value] as const];
  });
  return entries.length === 0 ? {} : { written: Object.fromEntries(entries) };
}

function startupOf(values: GuestConfig['values']): Pick<ArchivedConfig, 'startup'> {
  const { volume, order = volume, up, down } = parsePropertyString(values['startup'] ?? '');
  const given = Object.entries({ order, up, down }).filter(([, value]) => /^\d{1,9}$/.test(value ?? ''));
  return given.length === 0
    ? {}
    : { startup: Object.fromEntries(given.map(([name, value]) => [name, Number(value)])) };
}

function uncheckedKeys({ values, raw }: GuestConfig, type: GuestKind): Pick<ArchivedConfig, 'unchecked'> {
  const lines = [...Object.entries(values).map(([key, value]) => ({ key, value })), ...raw];
  const keys = lines.filter(({ key, value }) => isUnchecked(type, key, value)).map(({ key }) => key);
  return keys.length === 0 ? {} : { unchecked: [...new Set(keys)].toSorted() };
}

/**
 * Proxmox VE treats this UUID like a MAC address: a restore keeps it, and a clone or a `unique` restore gets a new one.
 */
function smbiosUuid(values: GuestConfig['values']): string[] {
  const { uuid = '' } = parsePropertyString(values['smbios1'] ?? '');
  return isSmbiosUuid(uuid) ? [uuid] : [];
}

/** The guest's `netN` lines as they are written. */
export function netLines({ values }: GuestConfig): Record<string, string> {
  return Object.fromEntries(numberedEntries(values, 'net'));
}

/**
 * The guest's network interfaces, in order of their number; for a virtual machine, those that its cloud-init drive sets
 * up.
 */
export function networksOf({ values }: GuestConfig, type: GuestKind = 'lxc'): Network[] {
  return numberedEntries(values, type === 'lxc' ? 'net' : 'ipconfig')
    .map(([, value]) => parsePropertyString(value))
    .map((net) => ({
      addresses: [net['ip'], net['ip6']].flatMap(staticAddress),
      gateways: [net['gw'], net['gw6']].flatMap(staticAddress),
      dynamic: [net['ip'], net['ip6']].some((value) => value === 'dhcp' || value === 'auto'),
    }));
}

/** PVE appends a line break to descriptions, and browsers send CR LF. */
function normalDescription(text: string): string {
  return text.replaceAll('\r\n', '\n').trimEnd();
}

/** PVE separates tags by semicolons; commas and spaces are accepted in its files. */
export function splitTags(tags: string | undefined): string[] {
  return (tags ?? '')
    .split(/[;,\s]+/)
    .filter((tag) => tag !== '')
    .map(configText);
}

function staticAddress(value: string | undefined): string[] {
  const [address] = (value ?? '').split('/');
  return address === undefined || !/[.:]/.test(address) ? [] : [configText(address)];
}

function restoreFacts({ values, raw }: GuestConfig): ArchivedConfig {
  const features = Object.entries(parsePropertyString(values['features'] ?? ''));
  const rootfs = values['rootfs'];
  const unused = numberedEntries(values, 'unused').map((disk) => mountOf(...disk));
  return {
    privileged: !isOn(values['unprivileged']),
    protection: isOn(values['protection']),
    template: isOn(values['template']),
    arch: nameIn(values['arch']),
    memory: memoryBytes(values),
    features: features
      .filter(([, value]) => !/^(?:0|off|no|false)$/i.test(value))
      .map(([feature]) => configText(feature)),
    hookscript: values['hookscript'] ?? null,
    devices: numberedEntries(values, 'dev').map(([key, value]) => {
      const device = parsePropertyString(value);
      return { key, path: device['path'] ?? device['volume'] ?? '' };
    }),
    raw: [...raw],
    mounts: [
      ...(rootfs === undefined ? [] : [mountOf('rootfs', rootfs)]),
      ...numberedEntries(values, 'mp').map((mp) => mountOf(...mp)),
    ],
    ...(unused.length === 0 ? {} : { unused }),
    nets: numberedEntries(values, 'net').map(([key, value]) => netOf(key, value)),
  };
}

function mountOf(key: string, value: string): Mount {
  const { volume, file, mp, size, backup, ...options } = parsePropertyString(value);
  const source = volume ?? file ?? '';
  const kind = source.startsWith('/dev/') ? 'device' : source.startsWith('/') ? 'bind' : 'volume';
  return {
    key,
    kind,
    source,
    path: key === 'rootfs' ? '/' : (mp ?? ''),
    bytes: sizeBytes(size),
    // vzdump skips everything that isn't a volume, regardless of the option.
    backup: kind === 'volume' && (key === 'rootfs' || isOn(backup)),
    options,
  };
}
