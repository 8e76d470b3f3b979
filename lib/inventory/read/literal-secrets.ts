/** Finds secrets that were written into the inventory by mistake, and keeps them out of every message. */

import type { YamlPath, InventoryProblem } from '../problems.ts';
import { SECRET_FIX } from '../schema/fields.ts';
import type { SchemaFinding } from './schema-issues.ts';
import type { Json } from './yaml.ts';

/** The secret of a Proxmox VE API token is a UUID. So is the id of a check, a webhook, a status page or a machine. */
const UUID = /[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}/i;
const EVERY_UUID = new RegExp(UUID.source, 'gi');
/** A whole token: `user@realm!name=UUID`. */
const WHOLE_TOKEN = new RegExp(`@[^\\s!@]{1,64}![^\\s=]{1,128}[=:]${UUID.source}`, 'i');
const SECRET_KEY = /token|passw|secret|api-?_?key|authori[sz]ation/i;
/** An option of a program: `--token UUID`, `--token=UUID`. */
const SECRET_OPTION = new RegExp(`^-.*(${SECRET_KEY.source})`, 'i');
/** A shorter value can't be distinguished from ordinary words in a message. */
const MIN_SECRET_LENGTH = 6;

/** Returns a finding for every text that is an API token, or a UUID where a secret belongs; keys included. */
export function findLiteralSecrets(data: Json): SchemaFinding[] {
  const findings: SchemaFinding[] = [];
  let before = '';
  visit(data, [], (value, path, isKey) => {
    const hasSecretKey = !isKey && SECRET_KEY.test(keyOf(path));
    const isOption =
      SECRET_OPTION.test(value) || (typeof path.at(-1) === 'number' && SECRET_OPTION.test(before));
    before = value;
    if (WHOLE_TOKEN.test(value) || (UUID.test(value) && (hasSecretKey || isOption)))
      findings.push({ path, message: "looks like an API token's secret (a UUID)", fix: SECRET_FIX, isKey });
  });
  return findings;
}

/** The key that a value belongs to, also for a value in a list. */
function keyOf(path: YamlPath): string {
  return path.findLast((part) => typeof part === 'string') ?? '';
}

/** Returns the problems with this file's literal secrets and all UUIDs masked. */
export function maskLiteralSecrets(
  problems: readonly InventoryProblem[],
  data: Json | undefined,
): InventoryProblem[] {
  // Searches only for values that occur in the problems at all: a file may have a hundred thousand values, and as many
  // problems.
  const all = [...new Set(problems.flatMap((p) => [p.path, p.message, p.fix]))].join('\n');
  const values = new Set<string>();
  visit(data ?? null, [], (value, path, isKey) => {
    if (isKey) return;
    const isReference = /^(env|file):/.test(value);
    if (
      SECRET_KEY.test(keyOf(path)) &&
      !isReference &&
      value.length >= MIN_SECRET_LENGTH &&
      all.includes(value)
    )
      values.add(value);
  });
  const mask = (text: string): string =>
    [...values].reduce(
      (masked, value) => masked.replaceAll(value, '***'),
      text.replaceAll(EVERY_UUID, '***'),
    );
  return problems.map((p) => ({ ...p, path: mask(p.path), message: mask(p.message), fix: mask(p.fix) }));
}

function visit(
  value: Json,
  path: YamlPath,
  text: (value: string, path: YamlPath, isKey: boolean) => void,
): void {
  if (typeof value === 'string') text(value, path, false);
  else if (Array.isArray(value)) value.forEach((item, index) => visit(item, [...path, index], text));
  else if (typeof value === 'object' && value !== null) {
    for (const [key, item] of Object.entries(value)) {
      text(key, [...path, key], true);
      visit(item, [...path, key], text);
    }
  }
}
