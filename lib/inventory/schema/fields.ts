/** The small values in the inventory's schema. Messages of custom checks have two lines: what is wrong, and the fix. */

import * as z from 'zod';
import type { HttpCall } from '../../model/inventory/fence.ts';
import type { SecretRef } from '../../model/inventory/references.ts';
import { textOf } from '../../util/advice.ts';
import { ProxwardenError } from '../../util/errors.ts';
import { isReserved } from '../../util/text.ts';
import { formatDuration, parseDuration, DURATION_PATTERN } from '../../util/units.ts';
import { parseHttpUrl } from '../addresses.ts';

/** Builds a schema message from the problem and the fix. `splitMessage` in schema-issues.ts splits it again. */
export function issueMessage(message: string, fix: string): string {
  return `${message}\n${fix}`;
}

/** The part of zod's transform context that `refuse` needs. */
type Context = { issues: z.core.$ZodRawIssue[]; value: unknown };

/** Adds a problem at this value (or below it), and returns the result for the transform. */
export function refuse(
  context: Context,
  message: string,
  fix: string,
  path: (string | number)[] = [],
): never {
  context.issues.push({ code: 'custom', message: issueMessage(message, fix), input: context.value, path });
  return z.NEVER;
}

/**
 * A mapping without unknown keys. Its error message is the list of the known ones, for did-you-mean; if there is text
 * in its place (`heartbeat: https://…`), the message shows a sample of the mapping.
 */
export function strict<T extends z.ZodRawShape>(shape: T): z.ZodObject<T, z.core.$strict> {
  return z.strictObject(shape, {
    error: (issue) =>
      issue.code === 'unrecognized_keys'
        ? Object.keys(shape).join(' ')
        : issue.code === 'invalid_type' && typeof issue.input === 'string'
          ? issueMessage('must be a mapping, but is text', `write { ${sampleOf(shape)} }`)
          : undefined,
  });
}

/** Writes a sample with the required keys, or with the first one. */
function sampleOf(shape: z.ZodRawShape): string {
  const keys = Object.keys(shape);
  const needed = keys.filter((key) => !z.safeParse(shape[key]!, undefined).success);
  return (needed.length > 0 ? needed : keys.slice(0, 1)).map((key) => `${key}: …`).join(', ');
}

/** Text that must match; `what` completes "must be …". */
export function text(pattern: RegExp, what: string, example: string): z.ZodString {
  return z.string().regex(pattern, { error: issueMessage(`must be ${what}`, `for example ${example}`) });
}

/** Like `text`, for names. They become keys, so property names that every JavaScript object has are rejected. */
function nameSchema(...given: Parameters<typeof text>): z.ZodString {
  return text(...given).refine((name) => !name.split('/').some(isReserved), {
    error: issueMessage('is a reserved word', 'choose another name'),
  });
}

/** Reads `"101"` as 101, since templates often quote their values. */
export function unquoted(value: unknown): unknown {
  return typeof value === 'string' && /^-?\d+$/.test(value) ? Number(value) : value;
}

/** A whole number within limits. */
export function count(min: number, max: number): z.ZodType<number> {
  return z.preprocess(unquoted, z.int().min(min).max(max));
}

/** Text like `90s`, as milliseconds. Zero isn't allowed unless `minMs` is 0. */
export function duration(limits: { minMs?: number; maxMs?: number } = {}): z.ZodType<number, string> {
  const { minMs = 1, maxMs = parseDuration('3650d') } = limits;
  return z
    .string({
      error: (issue) =>
        typeof issue.input === 'number'
          ? issueMessage('has no unit', 'for example 90s, 15m or 24h')
          : undefined,
    })
    .meta({ pattern: DURATION_PATTERN })
    .transform((value, context) => {
      let ms: number;
      try {
        ms = parseDuration(value);
      } catch (error) {
        if (!(error instanceof ProxwardenError)) throw error;
        return refuse(context, error.message, textOf(error.hint ?? ''));
      }
      if (ms < minMs) return refuse(context, 'is too short', `set at least ${formatDuration(minMs)}`);
      if (ms > maxMs) return refuse(context, 'is too long', `set at most ${formatDuration(maxMs)}`);
      return ms;
    });
}

export const SECRET_FIX =
  'move the secret to a file or an environment variable, and write file:/PATH or env:NAME';

/**
 * A reference, `env:NAME` or `file:PATH` (absolute, or inside the inventory directory). Errors never quote the value,
 * since it may be the secret itself.
 */
export const secretRef = z
  .string()
  .meta({ pattern: '^(env:[A-Za-z_][A-Za-z0-9_]*|file:/.+)$' })
  .transform((value, context): SecretRef => {
    const name = /^env:([A-Za-z_][A-Za-z0-9_]*)$/.exec(value)?.[1];
    if (name !== undefined) return { kind: 'env', name };
    const path = /^file:([^\n]+)$/.exec(value)?.[1];
    if (path !== undefined) return { kind: 'file', path };
    if (value.startsWith('file:')) return refuse(context, 'has no path', 'write file:PATH');
    if (value.startsWith('env:')) return refuse(context, 'is not a valid variable name', 'write env:NAME');
    return refuse(context, 'must be a reference to a secret, not a literal value', SECRET_FIX);
  });

/** An http(s) URL without credentials. */
export const httpUrl = z
  .string()
  .meta({ pattern: '^https?://' })
  .transform((value, context): string => {
    const parsed = parseHttpUrl(value);
    return 'url' in parsed ? parsed.url.href : refuse(context, parsed.message, parsed.fix);
  });

const callShape = {
  url: httpUrl.describe('An http or https URL without credentials.'),
  method: z.enum(['GET', 'POST', 'PUT']).optional().describe('HTTP method. Default GET.'),
  body: z.string().max(65_536).optional().describe('Request body, sent unchanged. Write JSON as a string.'),
};

/** A call to a smart plug: a URL, or a mapping with method and body. */
export const httpCall = z.union([
  httpUrl.transform((url): HttpCall => ({ url, method: 'GET' })),
  strict(callShape).transform(asCall),
]);

/** The call that reads the plug's state, and how to interpret its response. */
export const httpStatusCall = strict({
  ...callShape,
  field: z
    .string()
    .min(1)
    .max(200)
    .describe('The field of the JSON response that contains the power state. Use dots for nested fields.'),
  off: z
    .union([z.string(), z.number(), z.boolean()])
    .describe('The value of that field when the power is off.'),
}).transform(({ field, off, ...call }) => ({ ...asCall(call), field, off }));

function asCall(call: {
  url: string;
  method?: HttpCall['method'] | undefined;
  body?: string | undefined;
}): HttpCall {
  return {
    url: call.url,
    method: call.method ?? 'GET',
    ...(call.body === undefined ? {} : { body: call.body }),
  };
}

export const clusterName = nameSchema(
  /^[a-zA-Z0-9]([a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?$/,
  'a cluster name (letters, digits, hyphens)',
  'home',
);
export const nodeName = nameSchema(
  /^[a-zA-Z0-9]([a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?$/,
  'a node name (letters, digits, hyphens)',
  'pve1',
);
export const targetName = nameSchema(
  /^([a-zA-Z0-9]([a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?\/)?[a-zA-Z0-9]([a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?$/,
  'a node, or cluster/node',
  'pve2',
);
export const guestName = nameSchema(
  /^[a-z0-9][a-z0-9-]{0,62}$/,
  'a guest name (up to 63 lower-case letters, digits and hyphens)',
  'dns',
);
/** The id of a storage, with Proxmox VE's rules. */
export const storageName = nameSchema(/^[a-zA-Z][a-zA-Z0-9_.-]*[a-zA-Z0-9]$/, 'a storage ID', 'local-lvm');
export const vmid = count(100, 999_999_999);

const SIZE = /^([1-9]\d{0,5}) ?(MiB|GiB|TiB)$/;

/** Bytes. */
export const size = text(SIZE, 'a size in MiB, GiB or TiB', '200GiB').transform((given) => {
  const [, amount, unit = ''] = SIZE.exec(given) ?? [];
  return Number(amount) * 1024 ** (2 + ['MiB', 'GiB', 'TiB'].indexOf(unit));
});
