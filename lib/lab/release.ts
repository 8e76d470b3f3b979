/** The version of Proxmox VE that the lab simulates. */

import type { WorldSpec } from './spec.ts';

/** The measured releases, by major version. */
const RELEASES = {
  8: { version: '8.4.21', repoid: '2606ac850d46da29' },
  9: { version: '9.1.10', repoid: 'cf3780f987144a6d' },
} as const;

export type Major = keyof typeof RELEASES;
/** The version that is simulated by default. */
export const DEFAULT_PVE: Major = 9;

const BY_NUMBER = new Intl.Collator('en', { numeric: true });
/** By version and release. Every request needs a comparison, and a collator is slow. */
const comparisons = new Map<string, Map<string, boolean>>();

interface Versioned {
  readonly spec: Pick<WorldSpec, 'pve' | 'version'>;
}

/** `9.1.10` */
function versionOf({ spec }: Versioned): string {
  return spec.version ?? RELEASES[spec.pve ?? DEFAULT_PVE].version;
}

/** The major version: 8 or 9. */
export function majorOf(world: Versioned): number {
  return Number.parseInt(versionOf(world), 10);
}

/** Whether a node's guest and storage packages are those of that release, or newer. */
export function hasRelease(world: { readonly spec: WorldSpec }, node: string, release: string): boolean {
  const { version = versionOf(world), packages = version } =
    world.spec.nodes.find(({ name }) => name === node) ?? {};
  const known = comparisons.get(packages) ?? new Map<string, boolean>();
  if (!known.has(release))
    comparisons.set(packages, known.set(release, BY_NUMBER.compare(packages, release) >= 0));
  return known.get(release) === true;
}

/** Whether a node behaves like 9.3, which gives each guest a uid (Proxmox's source; unmeasured). */
export function hasIdentities(world: { readonly spec: WorldSpec }, node: string): boolean {
  return hasRelease(world, node, '9.2.33');
}

/** The version of the API schema by which a node validates parameters. */
export function schemaOf(world: { readonly spec: WorldSpec }, node: string): number {
  return hasIdentities(world, node) ? 9.3 : majorOf(world);
}

/** The response to GET /version and /nodes/X/version. `full` overrides the cluster's version. */
export function versionReply(world: Versioned, full = versionOf(world)): Record<string, string> {
  return { version: full, release: full.split('.').slice(0, 2).join('.'), repoid: repoidOf(full) };
}

/** `pve-manager/9.1.10/cf3780f987144a6d` */
export function managerOf(world: Versioned): string {
  const full = versionOf(world);
  return `pve-manager/${full}/${repoidOf(full)}`;
}

function repoidOf(version: string): string {
  if (version === '9.2.11') return '14a22df35955d97d';
  return RELEASES[version.startsWith('8.') ? 8 : 9].repoid;
}

/**
 * The privilege names in the given release. Before version 9, one privilege covered all guest agent operations (from
 * the Proxmox source).
 */
export function namesIn(major: number, privileges: readonly string[]): string[] {
  const named = privileges.map((name) =>
    major < 9 && name.startsWith('VM.GuestAgent.') ? 'VM.Monitor' : name,
  );
  return [...new Set(named)];
}
