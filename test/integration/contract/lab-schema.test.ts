/**
 * Checks the lab's description of its parameters (lib/lab/api/params-table.ts) against PVE's schema of 9.1: names, types,
 * formats, lists, ranges and lengths must be the same. Parameters that 8.4 doesn't know are marked `@9` there, and a lab of 8.4
 * refuses them.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PARAMETERS } from '../../../lib/lab/api/params-table.ts';
import { count } from '../../support/contract/count.ts';
import { loadSchema, type SchemaEntry } from './api-schema.ts';

/** `volid: str! <255`: a parameter in the notation of the table. */
function words(entry: SchemaEntry): Map<string, string> {
  return new Map(
    Object.entries(entry.parameters).map(([name, property]) => {
      const { type = 'string', format, minimum, maximum, maxLength, requires } = property;
      const range =
        minimum === undefined && maximum === undefined ? '' : `(${minimum ?? ''},${maximum ?? ''})`;
      const kind =
        property.enum !== undefined
          ? `enum(${property.enum.join('|')})`
          : type === 'boolean'
            ? 'bool'
            : type === 'integer'
              ? `int${range}`
              : type === 'number'
                ? `num${range}`
                : type === 'array'
                  ? 'list'
                  : typeof format === 'object'
                    ? 'props'
                    : (format ?? 'str');
      const length = maxLength === undefined ? '' : `<${maxLength}`;
      return [name, `${property.optional ? '' : '!'}${requires ?? ''} ${kind}${length}`];
    }),
  );
}

function tableWords(text: string): Map<string, string> {
  return new Map(
    text
      .split(/\s+/)
      .filter((word) => word !== '')
      // The recorded schema is older than 9.3.
      .filter((word) => !word.includes('@9.3'))
      .map((word): [string, string] => {
        const [, name = '', must = '', requires = '', rest = ''] =
          /^([^:!@^]+)(!?)(?:@9)?(?:\^([\w-]+))?:(.*)$/.exec(word) ?? [];
        return [name, `${must}${requires} ${rest}`];
      }),
  );
}

test('the lab’s endpoint parameters match PVE’s schema', (t) => {
  const schema = new Map(loadSchema().map((entry) => [`${entry.method} ${entry.path}`, entry]));
  const different: string[] = [];
  let compared = 0;
  for (const [endpoint, text] of Object.entries(PARAMETERS)) {
    const entry = schema.get(endpoint);
    if (entry === undefined) {
      different.push(`${endpoint}: not in the schema`);
      continue;
    }
    const theirs = words(entry);
    const ours = tableWords(text);
    compared++;
    for (const name of new Set([...theirs.keys(), ...ours.keys()]))
      if (theirs.get(name) !== ours.get(name))
        different.push(
          `${endpoint} ${name}: schema ${theirs.get(name) ?? '-'}, lab ${ours.get(name) ?? '-'}`,
        );
  }
  count(t, `Lab: compared ${compared} endpoints with the API schema`);
  assert.deepEqual(different, []);
});
