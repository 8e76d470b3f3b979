import type { Caller } from '../api/access/auth.ts';
import { denied } from '../api/http.ts';
import { splitList } from '../api/params.ts';
import type { World } from '../world.ts';
import { parseConfig } from './config.ts';

/** The parts of the world that matter for tags: the options, and the guests that have tags. */
interface Known {
  readonly spec: Pick<World['spec'], 'tagAccess'>;
  readonly cfs: Pick<World['cfs'], 'all' | 'read'>;
}

/**
 * Validates a tag change. The datacenter options can reserve tags for administrators (recording 25 of 9.1): adding or
 * removing such a tag requires Sys.Modify on `/`, unless all users may set it. Without these options, any user may set
 * any tag.
 */
export function demandTags(world: Known, caller: Caller, before: string | undefined, after: string): void {
  if (caller.may('/', 'Sys.Modify')) return;
  const { registered = [], allow = 'free' } = world.spec.tagAccess ?? {};
  const free = allow === 'free' ? null : new Set(openTags(world));
  const old = new Set(splitList(before ?? ''));
  const wanted = new Set(splitList(after.toLowerCase()));
  for (const tag of [...old, ...wanted].toSorted())
    if (old.has(tag) !== wanted.has(tag) && (registered.includes(tag) || free?.has(tag) === false))
      throw denied('/', `Sys.Modify for modifying tag '${tag}'`);
}

/** The tags that the options explicitly allow for all users. */
function openTags(world: Known): string[] {
  const { allow = 'free', list = [] } = world.spec.tagAccess ?? {};
  if (allow === 'none') return [];
  return allow === 'list' ? [...list] : [...existing(world), ...list];
}

/**
 * The part of `/cluster/options` about tags (recording 25 of 9.1). Only callers who may audit the datacenter see the
 * rules.
 */
export function tagOptions(world: Known, caller: Caller): object {
  const { registered = [], allow, list = [] } = world.spec.tagAccess ?? {};
  const own = caller.may('/', 'Sys.Modify') ? registered : [];
  const open = openTags(world).filter((tag) => !registered.includes(tag));
  return {
    'allowed-tags': [...new Set([...open, ...own])].toSorted(),
    ...(caller.may('/', 'Sys.Audit')
      ? {
          ...(registered.length === 0 ? {} : { 'registered-tags': registered }),
          ...(allow === undefined
            ? {}
            : {
                'user-tag-access': {
                  'user-allow': allow,
                  ...(list.length === 0 ? {} : { 'user-allow-list': list }),
                },
              }),
        }
      : {}),
  };
}

function existing({ cfs }: Known): string[] {
  return cfs
    .all()
    .flatMap(({ node, vmid }) => splitList(parseConfig(cfs.read(node, vmid) ?? '').values.get('tags') ?? ''));
}
