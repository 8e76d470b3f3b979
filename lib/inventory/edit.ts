/**
 * The only editor of inventory text. It keeps the owner's layout and comments, and refuses a result in which anything
 * but the named values has changed. Pure.
 */

import { isDeepStrictEqual } from 'node:util';
import { isAlias, isCollection, isMap, isNode, isPair, isScalar, isSeq, parseDocument, visit } from 'yaml';
import { FailedError } from '../util/errors.ts';
import { formatPath, type YamlPath } from './problems.ts';
import { isJsonMap, readYaml, type Json } from './read/yaml.ts';
import {
  inline,
  withMember,
  withoutCommentAbove,
  withoutMember,
  withReplacement,
  withSection,
} from './splice.ts';

/**
 * An edit that is already in effect changes nothing. For `append`, `prepend` and `remove`, a single value counts as a
 * list of one, and a missing value as an empty list.
 */
export type Edit = {
  /** `guests.NAME` also finds an entry under `containers`. */
  readonly path: YamlPath;
  /** Written above a new top-level key, or else at the end of the line, where it replaces the old one. */
  readonly comment?: string;
  /** A comment line above the enclosing entry, which this edit makes obsolete. */
  readonly settles?: string;
} & (
  | { readonly set: unknown }
  | { readonly unset: true }
  | { readonly append: unknown }
  | { readonly prepend: unknown }
  | { readonly remove: unknown }
);

/** The owner has to make this edit. The hint says how. */
export class EditRefusedError extends FailedError {}

/** What the file itself sets at that path, with aliases followed. */
export function valueIn(text: string, path: YamlPath): Json | undefined {
  const data = dataOf(text);
  return valueAt(data, writtenPath(data, path));
}

/** Makes all edits, or throws EditRefusedError. An anchor's value changes only if all of its users get that edit. */
export function withEdits(text: string, edits: readonly Edit[], file: string): string {
  let [result, data] = [text, dataOf(text)];
  let expected = data;
  let firstDeviation: EditRefusedError | undefined;
  for (const requested of edits) {
    const edit = { ...requested, path: writtenPath(data, requested.path) };
    if (data === undefined) throw refusal(file, edit, 'the file is not valid YAML');
    if (isForMissingGuest(data, edit)) throw refusal(file, edit, 'the guest has no entry there');
    expected = editedData(expected, edit);
    if (!isDeepStrictEqual(editedData(data, edit), data)) {
      const changed = editedText(result, edit, valueAt(data, edit.path));
      if (changed === null) throw refusal(file, edit, 'a comment would be lost');
      [result, data] = [changed, dataOf(changed)];
      if (edit.settles !== undefined) result = withoutRemark(result, edit.path.slice(0, -1), edit.settles);
    }
    firstDeviation = isDeepStrictEqual(data, expected)
      ? undefined
      : (firstDeviation ?? deviation(text, edit, file));
    if (data === undefined) break;
  }
  if (firstDeviation !== undefined) throw firstDeviation;
  return result;
}

/** Whether this is one of the comment lines directly above the entry at `path`. */
export function hasRemark(text: string, path: YamlPath, remark: string): boolean {
  return withoutRemark(text, writtenPath(dataOf(text), path), remark) !== text;
}

function withoutRemark(text: string, path: YamlPath, remark: string): string {
  const parent = nodesAlong(text, path)[path.length - 1];
  return isMap(parent)
    ? withoutCommentAbove(text, parent.items[memberIndex(parent, path.at(-1) ?? '')], remark)
    : text;
}

/** The edits that replace each text value for which `replacement` has another. */
export function replacements(text: string, replacement: (value: string) => string | undefined): Edit[] {
  const below = (value: Json | undefined, path: YamlPath): Edit[] => {
    if (Array.isArray(value)) return value.flatMap((item, index) => below(item, [...path, index]));
    if (isJsonMap(value)) return Object.entries(value).flatMap(([key, item]) => below(item, [...path, key]));
    const set = typeof value === 'string' ? replacement(value) : undefined;
    return set === undefined ? [] : [{ path, set }];
  };
  return below(dataOf(text), []);
}

/** The edit as an instruction: "set `auto: true` in guests.db.failover". */
function describeEdit(edit: Edit): string {
  const { path } = edit;
  if ('unset' in edit) return `remove ${formatPath(path)}`;
  if ('remove' in edit) return `remove \`${inline(edit.remove)}\` from ${formatPath(path)}`;
  if ('append' in edit) return `add \`${inline(edit.append)}\` to ${formatPath(path)}`;
  if ('prepend' in edit) return `add \`${inline(edit.prepend)}\` at the start of ${formatPath(path)}`;
  const key = path.at(-1);
  if (typeof key !== 'string') return `set ${formatPath(path)} to \`${inline(edit.set)}\``;
  return `set \`${key}: ${inline(edit.set)}\`${path.length === 1 ? '' : ` in ${formatPath(path.slice(0, -1))}`}`;
}

function refusal(file: string, edit: Edit, why: string, firstStep = 'edit the file'): EditRefusedError {
  return new EditRefusedError(`cannot edit ${formatPath(edit.path)} in ${file}, because ${why}`, {
    hint: `${firstStep}, and ${describeEdit(edit)}`,
  });
}

/** Explains why an edit has changed more than its own value. */
function deviation(text: string, edit: Edit, file: string): EditRefusedError {
  const nodes = nodesAlong(text, edit.path);
  const value = nodes[edit.path.length];
  if (isNode(value)) visit(value, { Node: (_, inner) => void nodes.push(inner) });
  const anchor = nodes
    .filter(isNode)
    .find((node) => node.anchor !== undefined && text.includes(`*${node.anchor}`))?.anchor;
  return anchor === undefined
    ? refusal(file, edit, 'its YAML layout is not supported')
    : refusal(
        file,
        edit,
        `other entries share it through the anchor &${anchor}`,
        `replace each *${anchor} with a copy of the anchor's value`,
      );
}

function dataOf(text: string): Json | undefined {
  const { data, problems } = readYaml('', text);
  return problems.length === 0 ? data : undefined;
}

function writtenPath(data: Json | undefined, path: YamlPath): YamlPath {
  const alias = path.with(0, 'containers');
  return path[0] === 'guests' && valueAt(data, alias.slice(0, 2)) !== undefined ? alias : path;
}

function isForMissingGuest(data: Json, { path }: Edit): boolean {
  return path[0] === 'guests' && path.length > 2 && valueAt(data, path.slice(0, 2)) === undefined;
}

function valueAt(data: Json | undefined, [step, ...rest]: YamlPath): Json | undefined {
  if (step === undefined) return data;
  if (Array.isArray(data)) return valueAt(data[Number(step)], rest);
  return isJsonMap(data) && Object.hasOwn(data, step) ? valueAt(data[step], rest) : undefined;
}

/** What `data` should be after the edit. `path` is relative to it. */
function editedData(data: Json | undefined, edit: Edit, [step, ...rest] = edit.path): Json | undefined {
  if (step === undefined) return editedValue(data, edit);
  const old = valueAt(data, [step]);
  const value = editedData(old, edit, rest);
  if (value === old) return data;
  if (Array.isArray(data)) return data.toSpliced(Number(step), 1, ...(value === undefined ? [] : [value]));
  const others = Object.entries(isJsonMap(data) ? data : {}).filter(([key]) => key !== step);
  return Object.fromEntries(value === undefined ? others : [...others, [step, value]]);
}

function editedValue(old: Json | undefined, edit: Edit): Json | undefined {
  if ('unset' in edit) return undefined;
  if ('set' in edit) return asLoaded(edit.set);
  const items = Array.isArray(old) ? old : old == null ? [] : [old];
  if ('remove' in edit) {
    const index = indexIn(items, edit.remove);
    return index === -1 ? old : items.toSpliced(index, 1);
  }
  const item = asLoaded('append' in edit ? edit.append : edit.prepend);
  return indexIn(items, item) === -1 ? items.toSpliced('append' in edit ? items.length : 0, 0, item) : old;
}

/** Drops what YAML does not store, such as keys that are undefined. */
function asLoaded(value: unknown): Json {
  return valueAt(readYaml('', `value: ${inline(value)}`).data, ['value']) ?? null;
}

function indexIn(items: readonly Json[], item: unknown): number {
  return items.findIndex((each) => isDeepStrictEqual(each, item));
}

/** `old`: the value at the edit's path. Null: a comment would be lost. */
function editedText(text: string, edit: Edit, old: Json | undefined): string | null {
  const { path, comment } = edit;
  const nodes = nodesAlong(text, path);
  const list = nodes[path.length];
  if (isSeq(list) && Array.isArray(old)) {
    if ('append' in edit) return withMember(text, list, old.length, inline(edit.append), comment);
    if ('prepend' in edit) return withMember(text, list, 0, inline(edit.prepend), comment);
    if ('remove' in edit) return withoutMember(text, list, indexIn(old, edit.remove));
  }
  const depth = nodes.slice(0, path.length).findLastIndex(isCollection);
  const [parent, key] = [nodes[depth], path[depth]];
  const crossesValue = nodes.slice(0, path.length).some((node) => isScalar(node) && node.value !== null);
  if (!isCollection(parent) || key === undefined || crossesValue) return text;
  const index = memberIndex(parent, key);
  if ('unset' in edit) return withoutMember(text, parent, index);
  const value = editedData(old, edit, path.slice(depth + 1));
  if (index !== -1) return withReplacement(text, parent.items[index], inline(value), comment);
  if (depth === 0 && isMap(parent) && parent.flow !== true)
    return withSection(text, parent, { [key]: value }, comment);
  // A mapping's first key, usually the vmid, stays first.
  return withMember(text, parent, 1, `${inline(key)}: ${inline(value)}`, comment);
}

/** The root, and the node after each step for as long as the path exists. Follows aliases. */
function nodesAlong(text: string, path: YamlPath): unknown[] {
  const document = parseDocument(text);
  const nodes: unknown[] = [document.contents];
  for (const step of path) {
    const parent = nodes.at(-1);
    const member: unknown = isCollection(parent) ? parent.items[memberIndex(parent, step)] : undefined;
    if (member === undefined) break;
    const node = isPair(member) ? member.value : member;
    nodes.push(isAlias(node) ? node.resolve(document) : node);
  }
  return nodes;
}

function memberIndex({ items }: { readonly items: readonly unknown[] }, step: string | number): number {
  return items.findIndex(
    (item, index) => step === (isPair(item) && isScalar(item.key) ? item.key.source : index),
  );
}
