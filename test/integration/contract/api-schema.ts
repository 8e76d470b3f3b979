/** Checks requests against PVE's own API schema. */

import { readFileSync } from 'node:fs';
import * as z from 'zod';
import { formatComplaint } from './formats.ts';

/** An extract for 9.1.10: the parameters and permissions of every call that ProxWarden could ever need. */
const FILE = 'test/integration/contract/api-schema-9.1.json';

interface PropertySchema {
  type?: string | undefined;
  optional?: boolean | number | undefined;
  format?: string | Record<string, PropertySchema> | undefined;
  enum?: string[] | undefined;
  minimum?: number | undefined;
  maximum?: number | undefined;
  minLength?: number | undefined;
  maxLength?: number | undefined;
  pattern?: string | undefined;
  requires?: string | undefined;
  default_key?: number | undefined;
  /** `virtio=BC:…` is short for `model=virtio,macaddr=BC:…`. */
  keyAlias?: string | undefined;
  alias?: string | undefined;
  'type-property'?: string | undefined;
  'instance-types'?: string[] | undefined;
}

const Property: z.ZodType<PropertySchema> = z.lazy(() =>
  z.looseObject({
    type: z.string().optional(),
    optional: z.union([z.boolean(), z.number()]).optional(),
    format: z.union([z.string(), z.record(z.string(), Property)]).optional(),
    enum: z.array(z.string()).optional(),
    minimum: z.coerce.number().optional(),
    maximum: z.coerce.number().optional(),
    minLength: z.number().optional(),
    maxLength: z.number().optional(),
    pattern: z.string().optional(),
    requires: z.string().optional(),
    default_key: z.number().optional(),
    keyAlias: z.string().optional(),
    alias: z.string().optional(),
    'type-property': z.string().optional(),
    'instance-types': z.array(z.string()).optional(),
  }),
);

const Schema = z.array(
  z.looseObject({
    method: z.string(),
    path: z.string(),
    parameters: z.record(z.string(), Property),
    permissions: z.looseObject({ check: z.array(z.unknown()).optional() }).nullish(),
  }),
);
export type SchemaEntry = z.infer<typeof Schema>[number];

export function loadSchema(): readonly SchemaEntry[] {
  return Schema.parse(JSON.parse(readFileSync(FILE, 'utf8')));
}

export interface Sent {
  readonly method: string;
  /** With `/api2/json` and the query. */
  readonly url: string;
  readonly body: string;
}

/** The schema's entry for a request. A fixed segment takes precedence over a placeholder. */
function entryOf(
  schema: readonly SchemaEntry[],
  method: string,
  segments: readonly string[],
): { entry: SchemaEntry; template: string[] } | undefined {
  const placeholders = (template: readonly string[]): number =>
    template.filter((part) => part.startsWith('{')).length;
  return schema
    .filter((entry) => entry.method === method)
    .map((entry) => ({ entry, template: entry.path.split('/') }))
    .filter(({ template }) => template.length === segments.length)
    .toSorted((a, b) => placeholders(a.template) - placeholders(b.template))
    .find(({ template }) =>
      template.every((part, index) => part.startsWith('{') || part === segments[index]),
    );
}

/** The schema's entry for a request, and the values of its placeholders. */
export function described(
  schema: readonly SchemaEntry[],
  { method, url }: Pick<Sent, 'method' | 'url'>,
): { readonly entry: SchemaEntry; readonly values: ReadonlyMap<string, string> } | undefined {
  const segments = new URL(url, 'http://x').pathname.replace('/api2/json', '').split('/');
  const found = entryOf(schema, method, segments);
  const values = (found?.template ?? []).flatMap((part, index): [string, string][] =>
    part.startsWith('{') ? [[part.slice(1, -1), decodeURIComponent(segments[index] ?? '')]] : [],
  );
  return found === undefined ? undefined : { entry: found.entry, values: new Map(values) };
}

/** Returns all errors of a request. */
export function complaints(schema: readonly SchemaEntry[], { method, url, body }: Sent): string[] {
  const { searchParams } = new URL(url, 'http://x');
  const found = described(schema, { method, url });
  if (found === undefined) return ['there is no such call'];
  if (['DELETE', 'GET'].includes(method) && body !== '') return [`a ${method} with a body is refused`];
  const pairs = [...searchParams, ...new URLSearchParams(body)];
  const properties = found.entry.parameters;
  const twice = pairs
    .map(([name]) => name)
    .filter((name, index, all) => all.indexOf(name) !== index && properties[name]?.type !== 'array');
  const values = new Map([...pairs, ...found.values]);
  return [...twice.map((name) => `${name} is given twice`), ...objectComplaints(properties, values)];
}

/** Returns the errors of named values, which belong to a call or to a property string. */
function objectComplaints(
  properties: Readonly<Record<string, PropertySchema>>,
  values: ReadonlyMap<string, string>,
): string[] {
  const wrong = [...values].flatMap(([name, value]) => {
    const property = properties[name] ?? properties[name.replace(/\d+$/, '[n]')];
    if (property === undefined) return [`${name} is an unknown parameter`];
    if (property.requires !== undefined && !values.has(property.requires))
      return [`${name} needs ${property.requires}`];
    const kinds = property['instance-types'];
    const kind = values.get(property['type-property'] ?? 'type');
    if (kinds !== undefined && kind !== undefined && !kinds.includes(kind))
      return [`${name} is not for type ${kind}`];
    return valueComplaints(property, value).map((text) => `${name}: ${text}`);
  });
  const missing = Object.entries(properties)
    .filter(([name, { optional, alias }]) => !optional && alias === undefined && !values.has(name))
    .map(([name]) => `${name} is missing`);
  return [...wrong, ...missing];
}

function valueComplaints(property: PropertySchema, value: string): string[] {
  const { type = 'string', format } = property;
  // Perl counts code points.
  const length = Array.from(value).length;
  if (type === 'boolean' && !/^[01]$/.test(value)) return [`${value} is not a boolean`];
  if (type === 'integer' && !/^-?\d+$/.test(value)) return [`${value} is not an integer`];
  if (type === 'number' && !/^-?(?:\d+(?:\.\d*)?|\.\d+)$/.test(value)) return [`${value} is not a number`];
  if (
    ['integer', 'number'].includes(type) &&
    (Number(value) < (property.minimum ?? -Infinity) || Number(value) > (property.maximum ?? Infinity))
  )
    return [`${value} is out of range`];
  if (property.enum !== undefined && !property.enum.includes(value)) return [`${value} is not in the list`];
  if (length > (property.maxLength ?? Infinity)) return [`it is too long (${length})`];
  if (length < (property.minLength ?? 0)) return ['it is too short'];
  if (property.pattern !== undefined && !perlPattern(property.pattern).test(value))
    return [`${value} is not of the form ${property.pattern}`];
  if (format === undefined) return [];
  if (typeof format === 'string') return [formatComplaint(format, value) ?? []].flat();
  const named = Object.entries(format).filter(([, { keyAlias }]) => keyAlias === undefined);
  return objectComplaints(Object.fromEntries(named), propertyString(format, value));
}

/** Parses `name=eth0,bridge=vmbr0`. A part without a key belongs to the sub-schema's default key. */
function propertyString(
  format: Readonly<Record<string, PropertySchema>>,
  value: string,
): ReadonlyMap<string, string> {
  const main = Object.entries(format).find(([, sub]) => sub.default_key === 1)?.[0];
  return new Map(
    value
      .split(',')
      .filter((part) => part !== '')
      .flatMap((part): [string, string][] => {
        const equals = part.indexOf('=');
        const [key, written] =
          equals < 0 ? [main ?? '(no key)', part] : [part.slice(0, equals), part.slice(equals + 1)];
        const { keyAlias, alias } = format[key] ?? {};
        return keyAlias === undefined || alias === undefined
          ? [[alias ?? key, written]]
          : [
              [keyAlias, key],
              [alias, written],
            ];
      }),
  );
}

/** A pattern of the schema, anchored as PVE applies it. Perl writes its flags as `(?^i:…)`. */
function perlPattern(pattern: string): RegExp {
  return new RegExp(`^(?:${pattern.replaceAll(/\(\?\^i?:/g, '(?:')})$`, pattern.includes('(?^i:') ? 'i' : '');
}
