/** Chooses names and vmids for the guests of a new inventory file. Pure. */

import { findLiteralSecrets } from '../../../../inventory/read/literal-secrets.ts';
import { clusterName, guestName, nodeName, storageName } from '../../../../inventory/schema/fields.ts';
import { guestLabel, type GuestRef } from '../../../../model/cluster/guest-kind.ts';
import { derivedVmids, POOL_STEP } from '../../../../model/inventory/vmid-pool.ts';

const NAME_SCHEMAS = { cluster: clusterName, container: guestName, node: nodeName, storage: storageName };

/**
 * Whether a name can be written to an inventory file: it has the right format, is not a built-in JavaScript property
 * name (which is not allowed as a key), and does not look like a token secret.
 */
export function isValidName(kind: keyof typeof NAME_SCHEMAS, name: string): boolean {
  return NAME_SCHEMAS[kind].safeParse(name).success && !(name in {}) && findLiteralSecrets(name).length === 0;
}

/**
 * Chooses a name for each guest, by vmid: the first label of its hostname, more of the hostname if that is taken, or
 * else its vmid. `taken`: names in other files of the inventory. The same input gives the same names.
 */
export function chooseGuestNames(
  guests: readonly (GuestRef & { readonly hostname: string })[],
  taken: readonly string[],
): Map<number, string> {
  const used = new Set(taken);
  const names = new Map<number, string>();
  for (const guest of guests.toSorted((a, b) => a.vmid - b.vmid)) {
    const { vmid, hostname } = guest;
    const kind = guestLabel(guest).slice(0, 2).toLowerCase();
    const whole = slugify(hostname);
    const first = slugify(hostname.split('.')[0] ?? '');
    const candidates = [
      first,
      whole,
      truncateWithSuffix(first === '' ? kind : first, `-${vmid}`),
      `${kind}-${vmid}`,
    ];
    const name =
      candidates.find((each) => isValidName('container', each) && !used.has(each)) ??
      numberedName(`${kind}-${vmid}`, used);
    used.add(name);
    names.set(vmid, name);
  }
  return names;
}

/** Reduces a hostname to lower-case letters, digits and hyphens, and to the length of a name. */
function slugify(hostname: string): string {
  return truncateWithSuffix(
    hostname
      .normalize('NFKD')
      // Remove combining marks, such as the dots of an ü, which NFKD has split off.
      .replaceAll(/\p{M}/gu, '')
      .toLowerCase()
      .replaceAll(/[^a-z0-9]+/g, '-')
      .replace(/^-/, ''),
    '',
  ).replace(/-$/, '');
}

function truncateWithSuffix(text: string, ending: string): string {
  return text.slice(0, 63 - ending.length) + ending;
}

function numberedName(prefix: string, used: ReadonlySet<string>): string {
  for (let number = 2; ; number += 1) {
    const name = `${prefix}-${number}`;
    if (!used.has(name)) return name;
  }
}

/** The first vmid of the explicit pools for copies, and the number of vmids per guest. */
const EXPLICIT_POOL_START = 990_000_000;
const EXPLICIT_POOL_SIZE = 9;

/**
 * Chooses vmids for copies, by the original's vmid, where the derived ones can't be used: they are too large, or
 * another guest has one already. `others`: all vmids that the cluster knows.
 */
export function explicitVmidPools(
  originals: readonly number[],
  others: readonly number[],
): Map<number, number[]> {
  const taken = new Set([...originals, ...others]);
  const pools = new Map<number, number[]>();
  let next = EXPLICIT_POOL_START;
  for (const vmid of originals.toSorted((a, b) => a - b)) {
    const derived = derivedVmids(vmid);
    if (vmid < POOL_STEP && !derived.some((each) => taken.has(each))) continue;
    const pool: number[] = [];
    for (; pool.length < EXPLICIT_POOL_SIZE; next += 1) if (!taken.has(next)) pool.push(next);
    pools.set(vmid, pool);
  }
  return pools;
}
