/** Collects problems and warnings while the files are assembled. */

import { closestMatch, formatPath, type YamlPath, type InventoryProblem } from '../problems.ts';
import { wasRejected, type ParsedFile } from '../read/parsed-file.ts';

/** Each search compares with all names, and a generated file may have thousands of both. */
const MAX_SUGGESTIONS = 20;

export class ProblemCollector {
  readonly problems: InventoryProblem[] = [];
  readonly warnings: string[] = [];
  #suggestions = 0;

  /** The name that was probably meant, for the first unknown names. */
  suggest(name: string, known: readonly string[]): string | undefined {
    return ++this.#suggestions > MAX_SUGGESTIONS ? undefined : closestMatch(name, known);
  }

  /** A problem at a value, or with `isKey` at its key. */
  add(part: ParsedFile, path: YamlPath, message: string, fix: string, isKey = false): void {
    const place = isKey ? part.yaml.keyAt(path) : part.yaml.at(path);
    this.problems.push({ file: part.file, ...place, path: formatPath(path), message, fix });
  }

  /** Reports a missing value, unless it was present but invalid in any of the places where it may be set. */
  missing(
    part: ParsedFile,
    path: YamlPath,
    fix: string,
    elsewhere: readonly (readonly [ParsedFile, YamlPath])[] = [],
  ): void {
    const places: readonly (readonly [ParsedFile, YamlPath])[] = [[part, path], ...elsewhere];
    if (places.some(([where, at]) => wasRejected(where, at))) return;
    this.add(part, path, 'is missing', fix);
  }

  warn(text: string): void {
    this.warnings.push(text);
  }
}

/** The place, `inventory/home.yaml:12`, for messages that point to it. */
export function sourceLocation(part: ParsedFile, path: YamlPath): string {
  return `${part.file}:${part.yaml.keyAt(path).line}`;
}
