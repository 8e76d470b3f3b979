/** Finds where the schema allows a key, for one that is written at the wrong level. Pure. */

import * as z from 'zod';
import { once } from '../../util/once.ts';
import { formatPath, type YamlPath } from '../problems.ts';
import { InventoryFile } from '../schema/file.ts';

/** In the path of a key, these stand for any name in a mapping, and any entry of a list. */
const [ANY_NAME, ANY_ENTRY] = ['NAME', 0];
/** A key with more places than this, such as `url`, means too many things. */
const MAX_PLACES = 3;

/** `containers` is another name for `guests`. */
const allPaths = once(() => keyPathsOf(InventoryFile).filter(([first]) => first !== 'containers'));

/** The path of every key that the schema allows. */
export function keyPathsOf(schema: z.ZodType): YamlPath[] {
  return pathsIn(z.toJSONSchema(schema, { io: 'input' }), []);
}

function pathsIn(schema: z.core.JSONSchema._JSONSchema | undefined, base: YamlPath): YamlPath[] {
  if (typeof schema !== 'object') return [];
  const { properties = {}, additionalProperties, items = [], anyOf = [], oneOf = [] } = schema;
  return [
    ...Object.entries(properties).flatMap(([key, inner]) => [
      [...base, key],
      ...pathsIn(inner, [...base, key]),
    ]),
    ...pathsIn(additionalProperties, [...base, ANY_NAME]),
    ...[items].flat().flatMap((inner) => pathsIn(inner, [...base, ANY_ENTRY])),
    ...[...anyOf, ...oneOf].flatMap((inner) => pathsIn(inner, base)),
  ];
}

/** The advice for a key that is unknown at `path`, with its nearest valid places. Undefined: there is none. */
export function whereKeyBelongs(path: YamlPath): string | undefined {
  const parent = path.slice(0, -1);
  const isSame = (part: YamlPath[number], index: number): boolean =>
    part === parent[index] ||
    (part === ANY_NAME && typeof parent[index] === 'string') ||
    (part === ANY_ENTRY && typeof parent[index] === 'number') ||
    (index === 0 && part === 'guests' && parent[0] === 'containers');
  const places = allPaths()
    .filter((place) => place.at(-1) === path.at(-1))
    .map((place) => {
      const shared = place.findIndex((part, index) => index === place.length - 1 || !isSame(part, index));
      return { shared, place: [...parent.slice(0, shared), ...place.slice(shared)] };
    })
    // Another form of the same mapping has that key.
    .filter(({ shared, place }) => shared < parent.length || place.length > path.length)
    // The options of one kind of check or target would need an entry that the file may not have.
    .filter(({ shared, place }) => !place.slice(shared, -2).includes(ANY_ENTRY))
    .toSorted((a, b) => b.shared - a.shared || a.place.length - b.place.length);
  const [best] = places;
  const nearest = new Set(
    places
      .filter(({ shared, place }) => shared === best?.shared && place.length === best.place.length)
      .map(({ place }) => (place.length === 1 ? 'the top level of the file' : formatPath(place))),
  );
  return nearest.size === 0 || nearest.size > MAX_PLACES
    ? undefined
    : `move it to ${[...nearest].join(' or ')}`;
}
