/**
 * Remembers what this process has validated. Several parts of a run open the state and each journal of the last week,
 * and validation takes most of that time. Every reader still reads the file, so a changed one is always noticed.
 */

/** More than a busy week has journals. */
const MAX_FILES = 1000;

export interface Validated<T> {
  readonly bytes: Buffer;
  readonly data: T;
  /** The format of `bytes`, if `data` was migrated. */
  readonly earlierFormat?: number;
  /** The data as JSON, from which a copy is made faster than by validating again. Absent until a copy is needed. */
  json?: string;
}

export class ValidatedFiles<T> {
  readonly #byPath = new Map<string, Validated<T>>();

  /** Calls `validate` unless the file had exactly these bytes the last time. A migration may depend on other files. */
  contentOf(path: string, bytes: Buffer, validate: () => Validated<T>): Validated<T> {
    const known = this.#byPath.get(path);
    if (known?.bytes.equals(bytes) === true) return known;
    const content = validate();
    if (this.#byPath.size >= MAX_FILES) this.#byPath.clear();
    if (content.earlierFormat === undefined) this.#byPath.set(path, content);
    return content;
  }
}
