/**
 * Checks whether the token may set our tags. If only administrators may, no standby can take over, because other
 * ProxWarden hosts find a copy by its tag. Pure.
 */

import { refusedTags, type TagAccess } from '../../../model/cluster/tag-access.ts';
import { PROXWARDEN_TAG } from '../../../model/copies/lineage.ts';
import { STANDBY_TAG } from '../../../model/copies/standby.ts';
import { listed, shellWord } from '../../../util/text.ts';

export interface TagObstacle {
  readonly why: string;
  /** The commands with which an administrator allows our tags, and nothing else. */
  readonly commands: readonly string[];
}

/** Null: a standby can take over, as far as tags go. */
export function tagObstacle(access: TagAccess): TagObstacle | null {
  const ours = [PROXWARDEN_TAG, STANDBY_TAG];
  const refused = refusedTags(access, ours);
  if (refused.length === 0) return null;
  const { registered, allow, list } = access;
  const left = registered.filter((tag) => !ours.includes(tag));
  const open = [...new Set([...list, ...ours])].join(';');
  return {
    why: `the datacenter options allow only administrators to set the tag${refused.length === 1 ? '' : 's'} ${listed(refused)}, which a failover to a standby must set`,
    commands: [
      ...(left.length === registered.length
        ? []
        : [
            left.length === 0
              ? 'pvesh set /cluster/options --delete registered-tags'
              : `pvesh set /cluster/options --registered-tags ${shellWord(left.join(';'))}`,
          ]),
      ...(allow === 'free'
        ? []
        : [
            `pvesh set /cluster/options --user-tag-access ${shellWord(`user-allow=${allow === 'none' ? 'list' : allow},user-allow-list=${open}`)}`,
          ]),
    ],
  };
}
