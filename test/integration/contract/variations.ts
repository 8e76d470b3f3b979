/** The ways in which Perl may send the same field differently: as null, not at all, or as the other of number and string. */
export type Variation = 'null' | 'missing' | 'retyped';

/** The keys and indexes that lead to a field. */
export type FieldPath = readonly (string | number)[];

/** The keys that Proxmox VE omits to mean something, by its API schema and source. Removing one changes what a reply says. */
const OMITTED: readonly (readonly [path: RegExp, keys: RegExp])[] = [
  // A config file has only the keys that are set.
  [/\/config$|^\/cluster\/options$/, /./],
  [
    /^\/cluster\/ha\/(?:resources|groups|rules)$/,
    /^(?:state|group|comment|restricted|strict|disable|nodes)$/,
  ],
  [/^\/(?:storage|cluster\/backup)$/, /^(?!(?:id|type)$)/],
  [/\/replication$/, /^(?!(?:id|type|guest|target)$)/],
  [/\/vzdump\/defaults$/, /^exclude-path$/],
  [/^\/cluster\/config\/nodes$/, /^quorum_votes$/],
  [/^\/cluster\/resources$/, /^(?:tags|lock)$/],
  [/\/content$/, /^(?:notes|protected|verification|encrypted)$/],
  [/\/network$/, /^bridge_(?:vlan_aware|vids)$/],
  [/^\/access\/users$/, /^tokens$/],
  // A running task has no end. A node that HA does not know has no entry.
  [/\/tasks$/, /^endtime$/],
  [/\/manager_status$/, /^(?:node_status|node_request|lrm_status|maintenance|pve\d)$/],
];

export function isMeaningfulOmission(path: string, field: FieldPath): boolean {
  return OMITTED.some(([paths, keys]) => paths.test(path) && keys.test(String(field.at(-1))));
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** The paths of all fields, at any depth. */
export function fieldsOf(data: unknown): FieldPath[] {
  if (Array.isArray(data)) return data.flatMap((row, index) => fieldsOf(row).map((rest) => [index, ...rest]));
  if (!isRecord(data)) return [];
  return Object.entries(data).flatMap(([key, value]) => [
    [key],
    ...fieldsOf(value).map((rest) => [key, ...rest]),
  ]);
}

/** A copy of `data` with one field varied. */
export function varied(data: unknown, [step, ...rest]: FieldPath, variation: Variation): unknown {
  if (step === undefined)
    return variation === 'retyped' ? retyped(data) : variation === 'null' ? null : undefined;
  if (Array.isArray(data))
    return data.map((row: unknown, index) => (index === step ? varied(row, rest, variation) : row));
  return isRecord(data) ? { ...data, [step]: varied(data[step], rest, variation) } : data;
}

function retyped(value: unknown): unknown {
  if (typeof value === 'number') return String(value);
  return typeof value === 'string' && value !== '' && String(Number(value)) === value ? Number(value) : value;
}
