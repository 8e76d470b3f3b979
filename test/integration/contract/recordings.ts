/**
 * The recorded responses of real clusters: every request with its response, in order. `8/` is from Proxmox VE 8.4.21, `9/` from
 * 9.1.10, and `pbs/` from 9.2.11 with a backup server (recordings/README.md).
 */

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';

const DIR = 'test/integration/contract/recordings';

const Fields = z.record(z.string(), z.union([z.string(), z.number(), z.boolean()]));
const Entry = z.object({
  name: z.string().default(''),
  request: z
    .object({
      method: z.string(),
      path: z.string(),
      form: z.union([Fields, z.string()]).optional(),
      query: z.union([Fields, z.string()]).optional(),
      auth: z.string().optional(),
    })
    .optional(),
  /** The node that responded, and the token that was used, if it was not root's. */
  via: z.string().optional(),
  token: z.string().optional(),
  status: z.number().optional(),
  statusText: z.string().optional(),
  body: z.unknown().optional(),
  /** The output of a shell, or a timeline. */
  output: z.unknown().optional(),
});
export type Entry = z.infer<typeof Entry>;

/** `file`: `8/05-restore`. */
export function recorded(file: string): Entry[] {
  const entries: unknown = JSON.parse(readFileSync(join(DIR, `${file}.json`), 'utf8'));
  // The privilege matrices are tables and not requests.
  return z
    .array(z.unknown())
    .parse(entries)
    .flatMap((entry) => Entry.safeParse(entry).data ?? []);
}

export function recordingFiles(): string[] {
  return readdirSync(DIR, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.json'))
    .map((file) => file.slice(0, -'.json'.length))
    .toSorted();
}

export interface Reply {
  /** `8/03-lifecycle-and-errors: start ct 101` */
  readonly where: string;
  readonly name: string;
  readonly method: string;
  /** Below /api2/json, without the query. */
  readonly path: string;
  readonly status: number;
  readonly statusText: string;
  readonly body: unknown;
}

export function replies(): Reply[] {
  return recordingFiles().flatMap((file) =>
    recorded(file).flatMap(({ name, request, status, statusText, body }) =>
      request === undefined || status === undefined
        ? []
        : [
            {
              where: `${file}: ${name}`,
              name,
              method: request.method,
              path: request.path.replace('/api2/json', '').split('?')[0] ?? '',
              status,
              statusText: statusText ?? '',
              body,
            },
          ],
    ),
  );
}
