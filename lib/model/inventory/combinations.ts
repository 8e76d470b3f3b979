/**
 * The supported combinations of topology, guest kind, identity and source of the copy. The inventory's validation, the
 * decision on a failover and the table in docs/reference/limits.md all come from `SUPPORTED`. Pure.
 */

import type { GuestKind } from '../cluster/guest-kind.ts';
import type { ProtectedGuest } from './inventory.ts';

export interface Combination {
  /** Where the target is. `separate`: in another cluster or on another stand-alone node, outside a `pair`. */
  readonly topology: 'cluster' | 'separate' | 'pair' | 'mutual';
  readonly kind: GuestKind;
  readonly identity: ProtectedGuest['failover']['identity'];
  readonly source: 'backup' | 'standby';
}

/** Every combination of the values in a row is supported. */
type Row = { readonly [K in keyof Combination]: readonly Combination[K][] };

export const SUPPORTED: readonly Row[] = [
  { topology: ['cluster'], kind: ['lxc', 'qemu'], identity: ['new-vmid'], source: ['backup', 'standby'] },
  { topology: ['cluster'], kind: ['lxc'], identity: ['same-vmid'], source: ['backup'] },
  {
    topology: ['separate', 'pair'],
    kind: ['lxc', 'qemu'],
    identity: ['new-vmid'],
    source: ['backup', 'standby'],
  },
  { topology: ['mutual'], kind: ['lxc', 'qemu'], identity: ['new-vmid'], source: ['backup'] },
];

/** In the order in which a message names them. */
const DIMENSIONS = ['source', 'identity', 'kind', 'topology'] as const;

const PHRASES: Readonly<Record<Combination[keyof Combination], string>> = {
  backup: 'a restore',
  standby: 'a standby',
  'new-vmid': 'failover.identity: new-vmid',
  'same-vmid': 'failover.identity: same-vmid',
  lxc: 'containers',
  qemu: 'VMs',
  cluster: 'a target in the same cluster',
  separate: 'a target in another cluster',
  pair: 'an automatic pair',
  mutual: 'a mutual pair',
};

/** Why no supported combination has these values; null: one has. The inventory, for example, does not show the kind. */
export function whyUnsupported(given: Partial<Combination>): string | null {
  const values = DIMENSIONS.flatMap((dimension) => {
    const value = given[dimension];
    return value === undefined ? [] : [{ dimension, value }];
  });
  const isSupported = (some: typeof values): boolean =>
    SUPPORTED.some((row) =>
      some.every(({ dimension, value }) => row[dimension].some((each) => each === value)),
    );
  if (isSupported(values)) return null;
  // Name only the values that take part in the conflict.
  let conflict = values;
  for (const entry of values.toReversed()) {
    const others = conflict.filter((each) => each !== entry);
    if (!isSupported(others)) conflict = others;
  }
  const [first, ...rest] = conflict.map(({ value }) => PHRASES[value]);
  return `${first ?? ''} is not supported with ${rest.join(' and ')}`;
}
