/** Finds the config keys for which ProxWarden cannot tell whether a copy works on another node. Pure. */

import { keyRule } from '../../model/cluster/config-keys.ts';
import type { ArchivedConfig } from '../../model/cluster/guest-config.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';

export interface UnverifiedKey {
  readonly key: string;
  readonly text: string;
}

export function unverifiedKeys(
  { restoreVia, acceptLoss }: Pick<ProtectedGuest['failover'], 'restoreVia' | 'acceptLoss'>,
  { unchecked = [], vm }: ArchivedConfig,
): UnverifiedKey[] {
  const snippets = (acceptLoss.includes('cicustom') ? (vm?.snippets ?? []) : []).map((volid) => ({
    key: 'cicustom',
    text: `cicustom needs ${volid} on the target, and failover.acceptLoss turns that check off`,
  }));
  const keys = unchecked.flatMap((key) => {
    const rule = keyRule(vm === undefined ? 'lxc' : 'qemu', key);
    if (rule === undefined) return [{ key, text: `${key} is unknown to this version of ProxWarden` }];
    const isDropped = rule.fate === 'left-behind' && restoreVia === 'api';
    if (isDropped || rule.unchecked === undefined) return [];
    return [{ key, text: `${key} needs ${rule.unchecked.need} on the target, which the API does not show` }];
  });
  return [...keys, ...snippets];
}
