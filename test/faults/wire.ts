/**
 * The messages between a real process and the world that it runs in: one JSON document per line, over two pipes. Both ends are
 * this very program, so only the shapes are checked.
 */

import * as z from 'zod';
import { ProbeResult } from '../../lib/model/cluster/observation.ts';
import type { ProbeSpec } from '../../lib/model/inventory/probe.ts';
import type { ExecRequest, MailRequest, ShellRequest } from '../../lib/model/runtime.ts';

/** File descriptors in the process. */
export const TO_WORLD = 3;
export const FROM_WORLD = 4;

export const Response = z.object({
  status: z.number(),
  statusText: z.string(),
  headers: z.record(z.string(), z.string()),
  body: z.string(),
});

export const Executed = z.object({
  exitCode: z.number().nullable(),
  stdout: z.string(),
  stderr: z.string(),
  failure: z.string().optional(),
});

export const ShellAnswer = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('begun') }),
  z.object({ kind: z.literal('ended'), exitCode: z.number(), output: z.string() }),
  z.object({ kind: z.enum(['not-sent', 'unknown']), why: z.string(), hint: z.string().optional() }),
]);

export { ProbeResult };

/** A request of the process to the world. */
const Ask = z.discriminatedUnion('what', [
  z.object({
    what: z.literal('request'),
    /** The PVE APIs, or anything else that speaks HTTP (smart plugs). */
    to: z.enum(['api', 'http']),
    origin: z.string(),
    method: z.string(),
    path: z.string(),
    headers: z.record(z.string(), z.string().optional()),
    body: z.string(),
  }),
  z.object({ what: z.literal('probe'), spec: z.custom<ProbeSpec>() }),
  z.object({ what: z.literal('exec'), request: z.custom<Omit<ExecRequest, 'signal'>>() }),
  z.object({ what: z.literal('shell'), request: z.custom<Omit<ShellRequest, 'signal'>>() }),
  z.object({ what: z.literal('mail'), request: z.custom<MailRequest>(), limitMs: z.number() }),
  z.object({ what: z.literal('sleep'), ms: z.number() }),
  /** A prompt for the operator at the terminal. */
  z.object({ what: z.literal('question'), text: z.string() }),
]);
export type Ask = z.infer<typeof Ask>;

/**
 * The kind of a kill point. `write`: something has just been written to disk. `torn`: there is a temp file, or half a line.
 * `lock`: the lock was taken, released or cleaned up. `sent`: a request that changes something is about to be sent.
 * `done`: it was executed, but its response has not arrived. `hook`: before, during or after a hook. `read`: the
 * response to a read has not arrived.
 */
export const PointKind = z.enum(['write', 'torn', 'lock', 'sent', 'done', 'hook', 'read']);
export type PointKind = z.infer<typeof PointKind>;

/** A place where the process can be killed: the n-th of its run. */
export const Point = z.object({ number: z.number(), kind: PointKind, label: z.string() });
export type Point = z.infer<typeof Point>;

export const FromProcess = z.discriminatedUnion('kind', [
  /** `dies`: the world kills the process during the request, or instead of responding. */
  z.object({
    kind: z.literal('ask'),
    id: z.number(),
    ask: Ask,
    dies: z.enum(['during', 'after']).optional(),
  }),
  z.object({ kind: z.literal('abort'), id: z.number() }),
  z.object({ kind: z.literal('said'), to: z.enum(['out', 'err']), text: z.string() }),
  z.object({ kind: z.literal('point'), point: Point }),
  /** The process is idle after this many messages from the world. */
  z.object({ kind: z.literal('quiet'), heard: z.number() }),
  z.object({ kind: z.literal('exit'), code: z.number() }),
]);
export type FromProcess = z.infer<typeof FromProcess>;

const Begin = z.object({
  kind: z.literal('begin'),
  now: z.number(),
  argv: z.array(z.string()),
  cwd: z.string(),
  env: z.record(z.string(), z.string()),
  /** An operator is at the terminal. */
  person: z.boolean(),
  /** The seed of the process's random digits. */
  seed: z.string(),
  /** The point at which the process is killed; null: it survives, and reports all of its points. */
  dieAt: z.number().nullable(),
});
export type Begin = z.infer<typeof Begin>;

export const ToProcess = z.discriminatedUnion('kind', [
  Begin,
  z.object({ kind: z.literal('answer'), id: z.number(), now: z.number(), value: z.unknown() }),
  z.object({
    kind: z.literal('unreachable'),
    id: z.number(),
    now: z.number(),
    how: z.enum(['refused', 'no-route', 'timeout']),
  }),
]);
export type ToProcess = z.infer<typeof ToProcess>;

/** Splits incoming text into lines. */
export function lines(take: (line: string) => void): (chunk: string) => void {
  let rest = '';
  return (chunk) => {
    const parts = (rest + chunk).split('\n');
    rest = parts.pop() ?? '';
    for (const part of parts) take(part);
  };
}
