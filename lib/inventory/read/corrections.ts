/** Rewrites common mistakes as the YAML that was meant. Only numbers and valid names are repeated. */

import * as z from 'zod';
import type { YamlPath } from '../problems.ts';
import { guestName } from '../schema/fields.ts';

const PERIODS: Readonly<Record<string, string>> = {
  h: 'hourly',
  d: 'daily',
  w: 'weekly',
  m: 'monthly',
  y: 'yearly',
};

const ListedGuest = z.object({
  name: guestName.catch('NAME'),
  vmid: z.int().optional(),
  id: z.int().optional(),
});

/** Undefined: the value at this path is no such mistake. */
export function correctionOf(path: YamlPath, value: unknown): string | undefined {
  const key = path.at(-1);
  if (path.length === 1 && (key === 'guests' || key === 'containers') && Array.isArray(value)) {
    const { name = 'NAME', id = 'VMID', vmid = id } = ListedGuest.safeParse(value[0]).data ?? {};
    return `use each name as a key, as in ${key}: { ${name}: { vmid: ${vmid}, checks: […] } }`;
  }
  if (key !== 'keep' || path.at(-2) !== 'backup' || typeof value !== 'string') return undefined;
  const [, count = '3', unit = ''] = /^(\d{1,4}) ?([a-z]?)[a-z]*$/.exec(value) ?? [];
  return `write keep: { ${PERIODS[unit] ?? 'last'}: ${count} }`;
}
