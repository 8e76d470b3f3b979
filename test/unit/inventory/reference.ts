/** Writes the reference of every key as Markdown, from the JSON Schema of the inventory. */

import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';

export interface Node {
  readonly description?: string | undefined;
  readonly examples?: readonly unknown[] | undefined;
  readonly type?: string | readonly string[] | undefined;
  readonly enum?: readonly unknown[] | undefined;
  readonly const?: unknown;
  readonly pattern?: string | undefined;
  readonly minimum?: number | undefined;
  readonly maximum?: number | undefined;
  readonly items?: Node | undefined;
  readonly anyOf?: readonly Node[] | undefined;
  readonly properties?: Readonly<Record<string, Node>> | undefined;
  readonly additionalProperties?: Node | boolean | undefined;
  readonly required?: readonly string[] | undefined;
}

export const Node: z.ZodType<Node> = z.lazy(() =>
  z.looseObject({
    description: z.string().optional(),
    examples: z.array(z.unknown()).optional(),
    type: z.union([z.string(), z.array(z.string())]).optional(),
    enum: z.array(z.unknown()).optional(),
    const: z.unknown().optional(),
    pattern: z.string().optional(),
    minimum: z.number().optional(),
    maximum: z.number().optional(),
    items: Node.optional(),
    anyOf: z.array(Node).optional(),
    properties: z.record(z.string(), Node).optional(),
    additionalProperties: z.union([z.boolean(), Node]).optional(),
    required: z.array(z.string()).optional(),
  }),
);

/** Placeholders for keys that are names. */
const NAMES: Readonly<Record<string, string>> = { guests: 'NAME', nodes: 'NODE' };

/** Top-level keys whose sections come first, so that a shared mapping is described where it is used most. */
const FIRST = ['api', 'guests', 'defaults', 'nodes'];

/** The path of the section that describes a mapping, by the mapping's `identity`. */
type Places = ReadonlyMap<string, string>;

function identity({ properties, required }: Node): string {
  return JSON.stringify([properties, required]);
}

/** A mapping with more keys gets its own section. */
const MAX_INLINE_KEYS = 6;

/**
 * Writes one section for each distinct mapping. Every key that accepts the mapping links to that section. A small
 * mapping that only one key accepts is listed below that key instead, as in `standby.node`.
 */
export function reference(root: Node): string {
  const all: (readonly [place: string, node: Node])[] = [];
  const shared = new Set<string>();
  const places = new Map<string, string>();
  const visit = (key: string, node: Node): void => {
    for (const [place, mapping] of mappings(node, key)) {
      if (places.has(identity(mapping))) {
        shared.add(identity(mapping));
        continue;
      }
      places.set(identity(mapping), place);
      all.push([place, mapping]);
      if (place === 'defaults') continue;
      for (const [name, child] of Object.entries(mapping.properties ?? {})) visit(`${place}.${name}`, child);
    }
  };
  const { properties = {} } = root;
  for (const key of new Set([...FIRST, ...Object.keys(properties)])) visit(key, properties[key] ?? {});
  for (const [place, node] of all) {
    const isSmall = Object.keys(node.properties ?? {}).length <= MAX_INLINE_KEYS;
    if (isSmall && /\.[a-z]+$/.test(place) && !shared.has(identity(node))) places.delete(identity(node));
  }
  const sections = all.filter(([, node]) => places.has(identity(node)));
  const body = (place: string, node: Node): string => {
    if (place === 'defaults') return inherited(node, root);
    const [outer] =
      sections.find(([at, other]) => place.startsWith(`${at}.`) && hasKeysOf(other, node)) ?? [];
    if (outer === undefined) return tableBeside(place, node, sections, places);
    const keys = Object.keys(node.properties ?? {}).map((key) => `\`${key}\``);
    return `Accepts ${keys.join(', ')}, as described under [\`${outer}\`](#${anchor(outer)}).`;
  };
  return [
    `## Top level\n\n${table(root, places)}`,
    ...sections.map(([place, node]) => {
      const isNested = place.replace(/\.(NAME|NODE)/, '').includes('.');
      return `${isNested ? '###' : '##'} \`${place}\`\n\n${body(place, node)}`;
    }),
  ].join('\n\n');
}

/** The table of a mapping. Keys that it shares with an earlier mapping under the same key stand only there. */
function tableBeside(
  place: string,
  node: Node,
  sections: readonly (readonly [place: string, node: Node])[],
  places: Places,
): string {
  const parentOf = (path: string): string => path.replace(/\.?[^.]+$/, '');
  const properties = Object.entries(node.properties ?? {});
  const earlier = sections.slice(
    0,
    sections.findIndex(([at]) => at === place),
  );
  for (const [at, other] of earlier.filter(([path]) => parentOf(path) === parentOf(place))) {
    const shared = properties.filter(
      ([key, child]) =>
        isDeepStrictEqual(other.properties?.[key], child) &&
        other.required?.includes(key) === node.required?.includes(key),
    );
    if (shared.length < 2) continue;
    const own = {
      ...node,
      properties: Object.fromEntries(properties.filter((one) => !shared.includes(one))),
    };
    const keys = shared.map(([key]) => `\`${key}\``).join(', ');
    return `Accepts ${keys}, as described under [\`${at}\`](#${anchor(at)}), and:\n\n${table(own, places)}`;
  }
  return table(node, places);
}

/** Whether `outer` has every key of `inner`, with the same definition. */
function hasKeysOf(outer: Node, inner: Node): boolean {
  return Object.entries(inner.properties ?? {}).every(([key, node]) =>
    isDeepStrictEqual(outer.properties?.[key], node),
  );
}

/** The anchor that GitHub makes from a heading. */
export function anchor(title: string): string {
  return title
    .toLowerCase()
    .replaceAll(/[^a-z0-9 _-]/g, '')
    .replaceAll(' ', '-');
}

/** The mappings that a key may hold, each with its path. */
function mappings(node: Node, at: string): (readonly [place: string, node: Node])[] {
  const inner = [
    ...(node.anyOf ?? []).flatMap((one) => mappings(one, at)),
    ...(node.items === undefined ? [] : mappings(node.items, `${at}[]`)),
    ...(typeof node.additionalProperties === 'object'
      ? mappings(node.additionalProperties, `${at}.${NAMES[at] ?? 'KEY'}`)
      : []),
  ];
  return node.properties === undefined ? inner : [[at, node], ...inner];
}

/** Describes `defaults` by its difference from a guest. */
function inherited(defaults: Node, { properties = {} }: Node): string {
  const guests = properties['guests']?.additionalProperties;
  const guest = typeof guests === 'object' ? guests : {};
  const lacking = (a: Node, b: Node, path = ''): string[] =>
    Object.entries(a.properties ?? {}).flatMap(([key, child]) => {
      const other = b.properties?.[key];
      return other === undefined ? [`\`${path}${key}\``] : lacking(child, other, `${path}${key}.`);
    });
  return `Accepts all keys of [\`guests.NAME\`](#guestsname) except ${lacking(guest, defaults).join(', ')}.`;
}

function rowsOf({ properties = {}, required = [] }: Node, places: Places, prefix = ''): string[][] {
  return Object.entries(properties).flatMap(([key, node]) => {
    const { what, otherwise } = splitDescription(node, required.includes(key));
    const value = valueOf(node, places);
    // The top of the page shows how these two are written.
    const examples = (['duration', 'secret'].includes(value) ? [] : (node.examples ?? []))
      .map(example)
      .filter((text) => text !== otherwise && text !== value);
    const text = what.replaceAll(/[\w-]+(?=: )/g, (word) =>
      node.enum?.includes(word) === true ? `\`${word}\`` : word,
    );
    const description = examples.length === 0 ? text : `${text} Example: ${examples.join(' or ')}`;
    const inline = mappings(node, prefix + key).filter(([, mapping]) => !places.has(identity(mapping)));
    return [
      [`\`${prefix}${key}\``, value, otherwise, description],
      ...inline.flatMap(([at, mapping]) => rowsOf(mapping, places, `${at}.`)),
    ];
  });
}

function table(node: Node, places: Places): string {
  return [['Key', 'Value', 'Default', 'Description'], ['---', '---', '---', '---'], ...rowsOf(node, places)]
    .map((cells) => `| ${cells.join(' | ')} |`.replaceAll(/ +/g, ' '))
    .join('\n');
}

/** Splits off the last sentence if it says what applies without the key: `Default 24h.`, `Required for mode protect.` */
export function splitDescription(
  { description = '', enum: values = [] }: Node,
  isRequired: boolean,
): { readonly what: string; readonly otherwise: string } {
  const [, what = description, word, rest = ''] =
    /^(.*?) ?\b(Default|Required)\b:? ?((?:[^.]|\.(?!$))*)\.?$/s.exec(description) ?? [];
  const otherwise =
    word === undefined
      ? isRequired
        ? '**required**'
        : ''
      : word === 'Required'
        ? `**required** ${rest}`.trim()
        : values.includes(rest)
          ? `\`${rest}\``
          : quoted(rest);
  return { what: what.replaceAll('|', '\\|'), otherwise };
}

/** Formats a literal value as code, and leaves prose as it is. */
function quoted(text: string): string {
  return /^[\w./:+-]+$/.test(text) && !['none', 'all'].includes(text) ? `\`${text}\`` : text;
}

function valueOf(node: Node, places: Places): string {
  const {
    enum: values,
    pattern,
    type,
    items,
    anyOf,
    properties,
    additionalProperties,
    minimum,
    maximum,
  } = node;
  if (anyOf !== undefined)
    return [...new Set(anyOf.filter((one) => one.type !== 'null').map((one) => valueOf(one, places)))].join(
      ' or ',
    );
  if (node.const !== undefined) return example(node.const);
  if (values !== undefined) return values.map((value) => `\`${String(value)}\``).join(', ');
  if (items !== undefined) return `list of ${valueOf(items, places)}`;
  const place = places.get(identity(node));
  if (properties !== undefined) return place === undefined ? 'mapping' : `[mapping](#${anchor(place)})`;
  if (typeof additionalProperties === 'object')
    return mappings(additionalProperties, '').length === 0
      ? 'mapping'
      : `${valueOf(additionalProperties, places)} per name`;
  if (pattern?.includes('(ms|s|m|h|d)') === true) return 'duration';
  if (pattern?.startsWith('^(env:') === true) return 'secret';
  if (type === 'boolean') return 'boolean';
  if (type === 'integer' || type === 'number')
    return minimum === undefined || maximum === undefined || maximum > 1_000_000_000
      ? 'number'
      : `number (${minimum}–${maximum})`;
  return Array.isArray(type) ? type.join(' or ') : 'text';
}

/** Writes a value as YAML on one line. */
function example(value: unknown): string {
  return `\`${flow(value).replaceAll('|', '\\|')}\``;
}

function flow(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(flow).join(', ')}]`;
  if (typeof value === 'object' && value !== null)
    return `{ ${Object.entries(value)
      .map(([key, one]) => `${key}: ${flow(one)}`)
      .join(', ')} }`;
  return typeof value === 'string' && /^[@*&!%#`]|: /.test(value) ? `"${value}"` : String(value);
}
