/**
 * Validates one file against the schema. Invalid parts are reported and omitted, so that the rest can still be checked
 * against the other files, and the user gets all problems of all files at once.
 */

import { shellWord } from '../../util/text.ts';
import { formatPath, type YamlPath, type InventoryProblem } from '../problems.ts';
import { InventoryFile, type InventoryFileInput } from '../schema/file.ts';
import { findLiteralSecrets } from './literal-secrets.ts';
import { schemaFindings, toProblems, type SchemaFinding } from './schema-issues.ts';
import { isJsonMap, type Json, type JsonMap, type YamlFile } from './yaml.ts';

export interface ParsedFile {
  readonly file: string;
  readonly yaml: YamlFile;
  /** The data as written, for checks over several files, even where the schema refuses it. */
  readonly data: JsonMap;
  readonly input: InventoryFileInput;
  /** The parts that had to be left out. */
  readonly broken: readonly YamlPath[];
}

const MAX_ROUNDS = 200;
/** With more findings than this, the file is evidently not an inventory, and validation stops. */
const MAX_FINDINGS = 1000;

/** Checks a file's data; `part` is undefined when nothing of it can be used. */
export function parseInventoryFile(
  file: string,
  yaml: YamlFile,
  data: JsonMap,
): { part: ParsedFile | undefined; problems: InventoryProblem[] } {
  if (!('cluster' in data) && isJsonMap(data['proxmox'])) {
    const message = 'is a configuration of ProxWarden in Go, not an inventory';
    const fix = `convert it with \`proxwarden import ${shellWord(file)}\`, and keep it outside the inventory`;
    return { part: undefined, problems: [{ file, line: 0, col: 0, path: '', message, fix }] };
  }
  const rest = structuredClone(data);
  const broken: YamlPath[] = [];
  let findings: SchemaFinding[] = [];
  for (let round = 0; round < MAX_ROUNDS; round++) {
    const parsed = InventoryFile.safeParse(rest);
    if (parsed.success) {
      const part: ParsedFile = { file, yaml, data, input: parsed.data, broken };
      return { part, problems: toProblems(file, yaml, withLiteralSecrets(findings, data)) };
    }
    const found = schemaFindings(parsed.error.issues, rest, MAX_FINDINGS + 1);
    if (round === 0) findings = found.slice(0, MAX_FINDINGS);
    if (found.length > MAX_FINDINGS) {
      const fix = `fix the first ${MAX_FINDINGS}, then validate again`;
      findings.push({ path: [], message: 'has too many problems to list', fix, isKey: false });
      break;
    }
    const removed: YamlPath[] = [];
    for (const finding of found) {
      // Two findings in one list: the list has already been removed, and its parent must stay.
      if (removed.some((removedPath) => removedPath.every((step, index) => step === finding.path[index])))
        continue;
      const path = removeInvalid(rest, finding);
      if (path !== undefined) removed.push(path);
      // A mistyped key is not reported as missing, too.
      if (finding.suggestion !== undefined) broken.push([...finding.path.slice(0, -1), finding.suggestion]);
    }
    if (removed.length === 0) break;
    broken.push(...removed);
  }
  return { part: undefined, problems: toProblems(file, yaml, withLiteralSecrets(findings, data)) };
}

/** The schema already reports a literal in `token:`, and once is enough. */
function withLiteralSecrets(findings: readonly SchemaFinding[], data: JsonMap): SchemaFinding[] {
  const reported = new Set(findings.map((finding) => formatPath(finding.path)));
  return [
    ...findings,
    ...findLiteralSecrets(data).filter((finding) => !reported.has(formatPath(finding.path))),
  ];
}

/**
 * Removes the part that a finding is about. From a list, this removes the whole list; if something is missing, it
 * removes the part that lacks it.
 */
function removeInvalid(data: JsonMap, finding: SchemaFinding): YamlPath | undefined {
  const firstIndex = finding.path.findIndex((step) => typeof step === 'number');
  const path = firstIndex === -1 ? finding.path : finding.path.slice(0, firstIndex);
  for (let length = path.length; length > 0; length--) {
    const parent = mapAt(data, path.slice(0, length - 1));
    const key = path[length - 1];
    if (parent !== undefined && typeof key === 'string' && Object.hasOwn(parent, key)) {
      delete parent[key];
      return path.slice(0, length);
    }
  }
  return undefined;
}

function mapAt(data: JsonMap, path: YamlPath): JsonMap | undefined {
  let value: Json | undefined = data;
  for (const step of path) {
    if (!isJsonMap(value) || typeof step !== 'string' || !Object.hasOwn(value, step)) return undefined;
    value = value[step];
  }
  return isJsonMap(value) ? value : undefined;
}

/** Whether something at, above or below the path was omitted as invalid, so that its value is unknown. */
export function wasRejected(part: ParsedFile, path: YamlPath): boolean {
  return part.broken.some((removedPath) => {
    const shared = Math.min(removedPath.length, path.length);
    return removedPath.slice(0, shared).every((step, index) => step === path[index]);
  });
}
