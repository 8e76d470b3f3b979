/** Changes the names of an inventory's guests. Pure. */

import type { Inventory, ProtectedGuest } from './inventory.ts';

/** `names`: by present name. A guest whose name another one gets is left out. */
export function withNames(inventory: Inventory, names: ReadonlyMap<string, string>): Inventory {
  if (names.size === 0) return inventory;
  const taken = new Set(names.values());
  const renamed = (name: string): string | never[] => names.get(name) ?? (taken.has(name) ? [] : name);
  const guests = Object.values(inventory.guests).flatMap((guest) =>
    [renamed(guest.name)].flat().map((name): ProtectedGuest => ({
      ...guest,
      name,
      checks: guest.checks.map((check) => ('container' in check ? { ...check, container: name } : check)),
      ...(guest.needs === undefined ? {} : { needs: guest.needs.flatMap(renamed) }),
    })),
  );
  return {
    ...inventory,
    guests: Object.fromEntries(guests.map((guest) => [guest.name, guest])),
    keepApart: Object.fromEntries(
      Object.entries(inventory.keepApart).map(([group, members]) => [group, members.flatMap(renamed)]),
    ),
  };
}
