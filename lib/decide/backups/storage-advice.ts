/** Advice for a storage that the inventory names, and that a node does not list. Pure. */

import type { StorageView } from '../../model/cluster/storage.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { shellStep } from '../../model/steps/steps.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { listed } from '../../util/text.ts';

/** The token sees only the storages on which it has privileges. */
export const IF_HIDDEN = advice`if ${shellStep('pvesm status', 'none')} shows it as active, give the token access with ${proxwarden('init', [], { rights: true })}`;

/** `storages`: those that the token sees on the nodes concerned. `content`: what the storage of `key` has to accept. */
export function missingStorageAdvice(key: string, content: string, storages: readonly StorageView[]): Advice {
  const names = new Set(storages.flatMap((each) => (each.content.includes(content) ? each.storage : [])));
  const choices =
    names.size === 0 ? '' : `, such as ${listed([...names].toSorted()).replace(' and ', ' or ')}`;
  return advice`set ${key} to a storage that exists there${choices}; ${IF_HIDDEN}`;
}
