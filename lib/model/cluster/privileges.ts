/** The privileges of a token by path, as `GET /access/permissions` lists them. Pure. */

export type Privileges = Readonly<Record<string, Readonly<Record<string, boolean>>>>;

/** Paths that PVE always lists if the token has any privilege there. */
export const STANDARD_PATHS = '/ /access /access/groups /nodes /pool /sdn /storage /vms'.split(' ');

/** The privileges at a path: those that are listed, or those inherited from the nearest listed parent. */
export function heldAt(privileges: Privileges, path: string): ReadonlySet<string> {
  const own = privileges[path];
  if (own !== undefined) return new Set(Object.keys(own));
  let above = path;
  while (above !== '/' && above !== '') {
    above = above.slice(0, above.lastIndexOf('/')) || '/';
    const inherited = privileges[above];
    if (inherited !== undefined)
      return new Set(Object.keys(inherited).filter((name) => inherited[name] === true));
    // This path is always listed if there is any privilege, so its entry has none.
    if (STANDARD_PATHS.includes(above)) return new Set();
  }
  return new Set();
}
