/** Lists the settings in which two resolved entries differ. Pure. */

import { formatDuration } from '../util/units.ts';

/** The fields that identify an item of a list: a check, a notification target, a fence or a hook. */
const NAME_FIELDS = ['label', 'name', 'driver', 'path'];

/** One `a.b: old → new` for each. A new or removed block gets one line, since most of its settings are defaults. */
export function differences(old: unknown, now: unknown, path = ''): string[] {
  const [before, after] = [partsOf(old), partsOf(now)];
  if (before === null || after === null) {
    const [from, to] = [textOf(old, path), textOf(now, path)];
    return from === to ? [] : [`${path.replace(/Ms$/, '') || 'it'}: ${from} → ${to}`];
  }
  if (Array.isArray(old)) {
    const names = differences([...before.keys()].join(', '), [...after.keys()].join(', '), path);
    const kept = [...before].filter(([name]) => after.has(name));
    return [
      ...names,
      ...kept.flatMap(([name, item]) => differences(item, after.get(name), `${path}[${name}]`)),
    ];
  }
  return [...new Set([...before.keys(), ...after.keys()])]
    .toSorted()
    .flatMap((key) => differences(before.get(key), after.get(key), path === '' ? key : `${path}.${key}`));
}

/** The settings of a block, or the blocks of a list by their names; null for other values. */
function partsOf(value: unknown): Map<string, unknown> | null {
  if (typeof value !== 'object' || value === null) return null;
  if (!Array.isArray(value)) return new Map(Object.entries(value));
  const parts = new Map<string, unknown>();
  for (const [index, item] of value.entries()) {
    const fields = partsOf(item);
    const name = NAME_FIELDS.map((field) => fields?.get(field)).find((field) => typeof field === 'string');
    if (name === undefined) return null;
    parts.set(parts.has(name) ? `${name} #${index + 1}` : name, item);
  }
  return parts;
}

function textOf(value: unknown, path: string): string {
  if (typeof value === 'number' && path.endsWith('Ms')) return formatDuration(value);
  if (typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean')
    return String(value) || 'none';
  const parts = partsOf(value);
  if (Array.isArray(value))
    return (parts === null ? value.map((item) => textOf(item, '')) : [...parts.keys()]).join(', ') || 'none';
  const settings = [...(parts ?? [])].flatMap(([key, item]) => {
    const text = textOf(item, key);
    return text === 'none' ? [] : `${key.replace(/Ms$/, '')}: ${text}`;
  });
  return settings.length === 0 ? 'none' : `{ ${settings.join(', ')} }`;
}
