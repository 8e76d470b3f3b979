import { createHash } from 'node:crypto';
import type { Kind } from './kind.ts';

/** A guest's config file: its description (`#` lines) and its `key: value` lines. */
export interface GuestConfig {
  /** Every line ends with a newline; empty if there is no description. */
  readonly description: string;
  /** A raw key that repeats has one line for each value. */
  readonly values: ReadonlyMap<string, string>;
  /** Changes that a running VM applies at its next start; null: the key is removed. */
  readonly pending?: ReadonlyMap<string, string | null>;
  /** The snapshot sections, by name. */
  readonly snapshots?: ReadonlyMap<string, GuestConfig>;
}

const INTEGERS: Readonly<Record<Kind, ReadonlySet<string>>> = {
  lxc: new Set(
    'cores memory swap onboot unprivileged protection template tty console debug cpuunits'.split(' '),
  ),
  qemu: new Set(
    'cores sockets vcpus balloon onboot protection template acpi kvm tablet numa freeze cpuunits'.split(' '),
  ),
};

/** The config file key for the API's `env`, with one line for each of its NUL-separated values. */
const ENVIRONMENT = 'lxc.environment.runtime';

const PENDING = '[PENDING]';

/** Every list of guests parses all configs, which rarely change. */
const parsedConfigs = new Map<string, GuestConfig>();
const MAX_PARSED_CONFIGS = 5_000;

/** Parses the text of a config. */
export function parseConfig(text: string): GuestConfig {
  if (parsedConfigs.size >= MAX_PARSED_CONFIGS) parsedConfigs.clear();
  const config = parsedConfigs.get(text) ?? parseSections(text);
  parsedConfigs.set(text, config);
  return config;
}

function parseSections(text: string): GuestConfig {
  const [own = '', ...sections] = text.split(/^(?=\[)/m);
  const snapshots = new Map<string, GuestConfig>();
  let config = parseSection(own);
  for (const section of sections) {
    const [head = ''] = section.split('\n', 1);
    const body = section.slice(head.length);
    if (head === PENDING) config = { ...config, pending: parsePending(body) };
    else snapshots.set(head.slice(1, -1), parseSection(body));
  }
  return snapshots.size === 0 ? config : { ...config, snapshots };
}

function parseSection(text: string): GuestConfig {
  const values = new Map<string, string>();
  let description = '';
  for (const line of text.split('\n')) {
    if (line.startsWith('#')) description += `${decodeText(line.slice(1))}\n`;
    else {
      const match = /^([a-z][\w.-]*):\s*(.*?)\s*$/i.exec(line);
      if (match?.[1] === undefined || match[2] === undefined) continue;
      const [, key, value] = match;
      const earlier = key.startsWith('lxc.') ? values.get(key) : undefined;
      if (key !== ENVIRONMENT) values.set(key, earlier === undefined ? value : `${earlier}\n${value}`);
      else values.set('env', [...(values.get('env')?.split('\0') ?? []), value].join('\0'));
    }
  }
  return { description, values };
}

function parsePending(text: string): Map<string, string | null> {
  const { values } = parseConfig(text);
  const changes = new Map<string, string | null>(values);
  changes.delete('delete');
  for (const key of values.get('delete')?.split(',') ?? []) changes.set(key, null);
  return changes;
}

function formatPending(pending: ReadonlyMap<string, string | null>): string[] {
  const gone = [...pending].filter(([, value]) => value === null).map(([key]) => key);
  const set = [...pending].filter(([, value]) => value !== null).map(([key, value]) => `${key}: ${value}`);
  return ['', PENDING, ...(gone.length === 0 ? [] : [`delete: ${gone.join()}`]), ...set];
}

/** The config after the pending changes have been applied. */
export function withPending(config: GuestConfig): GuestConfig {
  const { pending, ...now } = config;
  return pending === undefined ? now : changedConfig(now, pending);
}

/** Formats a config as Proxmox does: the description first, then the keys in order. */
export function formatConfig(config: GuestConfig): string {
  const lines = config.description === '' ? [] : config.description.replace(/\n$/, '').split('\n');
  const comment = lines.map((line) => `#${encodeText(line)}`);
  const keys = [...config.values.keys()].filter((key) => key !== 'env' && !key.startsWith('lxc.')).toSorted();
  const environment = config.values.get('env')?.split('\0') ?? [];
  return [
    ...comment,
    ...keys.map((key) => `${key}: ${config.values.get(key) ?? ''}`),
    ...rawLines(config).map(([key, value]) => `${key}: ${value}`),
    ...environment.map((value) => `${ENVIRONMENT}: ${value}`),
    ...(config.pending === undefined || config.pending.size === 0 ? [] : formatPending(config.pending)),
    ...[...(config.snapshots ?? [])].flatMap(([name, guestConfig]) => [
      '',
      `[${name}]`,
      formatConfig(guestConfig).trimEnd(),
    ]),
    '',
  ].join('\n');
}

/** The `lxc.*` lines, grouped by key. */
export function rawLines({ values }: GuestConfig): [string, string][] {
  return [...values]
    .filter(([key]) => key.startsWith('lxc.'))
    .flatMap(([key, all]) => all.split('\n').map((value): [string, string] => [key, value]));
}

export function digestOf(text: string): string {
  return createHash('sha1').update(text).digest('hex');
}

/**
 * The config as GET …/config returns it. A VM's config includes its pending changes, unless `now` requests only the
 * current values.
 */
export function configForApi(
  kind: Kind,
  text: string,
  now = false,
): Record<string, string | number | string[][]> {
  const config = now ? parseConfig(text) : withPending(parseConfig(text));
  const data: Record<string, string | number | string[][]> = { digest: digestOf(text) };
  if (config.description !== '')
    data['description'] = kind === 'lxc' ? config.description : config.description.trimEnd();
  const raw = rawLines(config);
  if (raw.length > 0) data['lxc'] = raw;
  for (const [key, value] of config.values)
    if (!key.startsWith('lxc.'))
      data[key] = INTEGERS[kind].has(key) && /^-?\d+$/.test(value) ? Number(value) : value;
  return data;
}

/** Returns `config` with some keys set (null removes a key) and, if given, another description. */
export function changedConfig(
  config: GuestConfig,
  changes: ReadonlyMap<string, string | null>,
  description?: string,
): GuestConfig {
  const values = new Map(config.values);
  for (const [key, value] of changes) {
    if (value === null) values.delete(key);
    else values.set(key, value);
  }
  if (description === undefined) return { ...config, values };
  return {
    ...config,
    description: description === '' || description.endsWith('\n') ? description : `${description}\n`,
    values,
  };
}

/** Parses a property string such as net0's: `name=eth0,bridge=vmbr0`. A part without a key belongs to `key`. */
export function parseProperties(value: string, key = ''): Map<string, string> {
  const parts = new Map<string, string>();
  for (const part of value.split(',')) {
    const at = part.indexOf('=');
    if (at < 0) parts.set(key, part);
    else parts.set(part.slice(0, at), part.slice(at + 1));
  }
  return parts;
}

/** Formats net0 in Proxmox's own order: the name first, the rest sorted. */
export function formatNet(parts: ReadonlyMap<string, string>): string {
  const rest = [...parts.keys()].filter((key) => key !== 'name').toSorted();
  const name = parts.get('name');
  return [...(name === undefined ? [] : ['name']), ...rest]
    .map((key) => `${key}=${parts.get(key) ?? ''}`)
    .join(',');
}

/** The keys net0, net1, … of a config. */
export function netKeys(config: GuestConfig): string[] {
  return [...config.values.keys()].filter((key) => /^net\d+$/.test(key)).toSorted();
}

/** The MAC address in a net0 value: `hwaddr=…` for a container, and after the NIC model (`virtio=…`) for a VM. */
export function macIn(net: ReadonlyMap<string, string>): string | null {
  return [...net.values()].find((value) => /^([0-9a-f]{2}:){5}[0-9a-f]{2}$/i.test(value)) ?? null;
}

/** Converts `256M` or `8G` to MiB. */
export function sizeMiB(text: string | undefined): number {
  const match = /^(\d+(?:\.\d+)?)([KMGT]?)$/.exec(text ?? '');
  if (match?.[1] === undefined) return 0;
  const factor = { K: 1 / 1024, M: 1, G: 1024, T: 1024 * 1024 }[match[2] ?? ''] ?? 1 / (1024 * 1024);
  return Number(match[1]) * factor;
}

export function formatSize(mib: number): string {
  if (mib === 0) return '0T';
  return mib >= 1024 && mib % 1024 === 0 ? `${mib / 1024}G` : `${Math.floor(mib)}M`;
}

function encodeText(line: string): string {
  return [...Buffer.from(line, 'utf8')]
    .map((byte) =>
      byte >= 0x20 && byte <= 0x7e && byte !== 0x25 && byte !== 0x3a
        ? String.fromCharCode(byte)
        : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`,
    )
    .join('');
}

function decodeText(line: string): string {
  const bytes: Buffer[] = [];
  for (const part of line.split(/(%[0-9A-Fa-f]{2})/))
    bytes.push(
      /^%[0-9A-Fa-f]{2}$/.test(part) ? Buffer.from(part.slice(1), 'hex') : Buffer.from(part, 'utf8'),
    );
  return Buffer.concat(bytes).toString('utf8');
}
