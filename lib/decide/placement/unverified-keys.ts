/** Finds the config keys for which ProxWarden cannot tell whether a copy works on another node. Pure. */

import { keyRule } from '../../model/cluster/config-keys.ts';
import type { ArchivedConfig } from '../../model/cluster/guest-config.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { hostSettings } from './host-settings.ts';

export interface UnverifiedKey {
  readonly key: string;
  readonly text: string;
}

export function unverifiedKeys(
  {
    restoreVia,
    acceptLoss,
    runWithout = [],
  }: Pick<ProtectedGuest['failover'], 'restoreVia' | 'acceptLoss' | 'runWithout'>,
  config: ArchivedConfig,
  /** The root shell has looked up the guest's paths on the targets. */
  isLookedUp = false,
): UnverifiedKey[] {
  const { unchecked = [], vm } = config;
  // What a script uses stays unknown.
  const settled = isLookedUp
    ? [
        'lxc.mount.entry',
        ...hostSettings(config)
          .filter(({ kind, name }) => kind !== 'file' || runWithout.includes(name))
          .flatMap(({ lines }) => lines.map(({ key }) => key)),
      ]
    : [];
  const snippets = (acceptLoss.includes('cicustom') && !isLookedUp ? (vm?.snippets ?? []) : []).map(
    (volid) => ({
      key: 'cicustom',
      text: `cicustom needs ${volid} on the target, and failover.acceptLoss turns that check off`,
    }),
  );
  const keys = unchecked.flatMap((key) => {
    const rule = keyRule(vm === undefined ? 'lxc' : 'qemu', key);
    if (rule === undefined) return [{ key, text: `${key} is unknown to this version of ProxWarden` }];
    const isDropped = rule.fate === 'left-behind' && restoreVia === 'api';
    if (isDropped || settled.includes(key) || rule.unchecked === undefined) return [];
    return [{ key, text: `${key} needs ${rule.unchecked.need} on the target, which the API does not show` }];
  });
  return [...keys, ...snippets];
}
