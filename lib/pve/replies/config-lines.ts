/** Reads the lines of a guest's config, and the parts of their values: `local:101/disk.raw,mp=/data,size=8G`. */

import type { Net } from '../../model/cluster/guest-config.ts';
import { configText } from '../../util/text.ts';

type Values = Readonly<Record<string, string>>;

/** PVE's default when the config has no `memory`. */
const DEFAULT_MEMORY_MIB = 512;
const MIB = 1024 * 1024;

/** `net0`, `net1`, … with their values, in order of their number. */
export function numberedEntries(values: Values, prefix: string): [string, string][] {
  const pattern = new RegExp(`^${prefix}(\\d+)$`);
  return Object.entries(values)
    .filter(([key]) => pattern.test(key))
    .toSorted(([a], [b]) => Number(a.slice(prefix.length)) - Number(b.slice(prefix.length)));
}

/** The parts of a value such as `local:101/disk.raw,mp=/data,size=8G`; the part without a key is the volume. */
export function parsePropertyString(value: string): Record<string, string> {
  const found: Record<string, string> = {};
  for (const part of value.split(',')) {
    const equals = part.indexOf('=');
    if (equals > 0) found[part.slice(0, equals).trim()] = part.slice(equals + 1).trim();
    else if (part !== '') found['volume'] = part.trim();
  }
  return found;
}

export function sizeBytes(size: string | undefined): number | null {
  const [, digits, unit] = /^(\d{1,15}(?:\.\d{1,3})?)([KMGT]?)$/.exec(size ?? '') ?? [];
  return digits === undefined ? null : Number(digits) * 1024 ** ['', 'K', 'M', 'G', 'T'].indexOf(unit ?? '');
}

/** The memory in bytes; null: the config has no number of MiB there. */
export function memoryBytes(values: Values): number | null {
  const written = values['memory']?.replace(/^current=/, '') ?? String(DEFAULT_MEMORY_MIB);
  return /^\d{1,9}$/.test(written) ? Number(written) * MIB : null;
}

/** A name that is only compared and shown. No valid one changes, but a backup's config may contain anything. */
export function nameIn(written: string | undefined): string | null {
  return written === undefined ? null : configText(written);
}

export function netOf(key: string, value: string): Net {
  const { bridge, tag, trunks, link_down: down } = parsePropertyString(value);
  return {
    key,
    bridge: nameIn(bridge),
    tag: tag === undefined || !/^\d{1,4}$/.test(tag) ? null : Number(tag),
    trunks: trunks ?? null,
    ...(down === '1' ? { isDown: true } : {}),
  };
}
