/** The tags that may be set and removed, according to the datacenter options. */
export interface TagAccess {
  /** Tags that only administrators set. */
  readonly registered: readonly string[];
  /** The tags that other users may set: any, those already in use plus `list`, only `list`, or none. */
  readonly allow: 'free' | 'existing' | 'list' | 'none';
  readonly list: readonly string[];
  /** The tags that the calling user or token may set, as far as they are listed. */
  readonly allowed: readonly string[];
  /** The calling user or token is an administrator (Sys.Modify on `/`), to whom no limit applies. */
  readonly administrator: boolean;
}

/** Returns those of `tags` that the calling user or token may neither set nor remove. */
export function refusedTags(access: TagAccess, tags: readonly string[]): string[] {
  if (access.administrator) return [];
  return tags.filter(
    (tag) => access.registered.includes(tag) || (access.allow !== 'free' && !access.allowed.includes(tag)),
  );
}
