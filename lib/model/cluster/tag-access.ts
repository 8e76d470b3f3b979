/** The tags that may be set and taken away, by the datacenter's options. */
export interface TagAccess {
  /** Tags that only administrators set. */
  readonly registered: readonly string[];
  /**
   * The tags that everybody else may set: any, those that guests have already and those of the list, those of the
   * list, none.
   */
  readonly allow: 'free' | 'existing' | 'list' | 'none';
  readonly list: readonly string[];
  /** The tags that the asking user or token may set, as far as they are spelled out. */
  readonly allowed: readonly string[];
  /** The asking user or token is an administrator (Sys.Modify on `/`), to whom no limit applies. */
  readonly administrator: boolean;
}

/** Returns those of `tags` that the asking user or token may neither set nor take away. */
export function refusedTags(access: TagAccess, tags: readonly string[]): string[] {
  if (access.administrator) return [];
  return tags.filter(
    (tag) => access.registered.includes(tag) || (access.allow !== 'free' && !access.allowed.includes(tag)),
  );
}
