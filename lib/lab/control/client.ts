/** The client of a running lab, which it locates through the run file in the inventory directory. */

import { resolve } from 'node:path';
import { request } from 'undici';
import type * as z from 'zod';
import { readRunFile } from '../../system/lab-run-file.ts';
import { systemClock, withDeadline, type Clock } from '../../util/clock.ts';
import { FailedError, InputError, messageOf } from '../../util/errors.ts';
import { LabDone, LabRefusal, LabReport, type LabVerb } from './protocol.ts';

const TIMEOUT_MS = 15_000;

export interface LabClient {
  status(): Promise<LabReport>;
  /** Applies an action to a node, storage or guest, and returns a message that describes the result. */
  perform(verb: LabVerb, name: string): Promise<string>;
  /** Stops the lab. Resolves when its ports are free and its run file is removed. */
  down(): Promise<string>;
}

/**
 * Returns a client for the lab running in the inventory directory `dir`. Throws InputError if none is running. The
 * client's calls throw InputError for an unknown name, and FailedError if the lab does not respond as expected.
 */
export async function connectLab(
  dir: string,
  { clock = systemClock, signal }: { clock?: Clock; signal?: AbortSignal | undefined } = {},
): Promise<LabClient> {
  const run = await readRunFile(resolve(dir));
  if (run === null) {
    throw new InputError(`no lab is running for ${dir}`, {
      hint: 'start one with `proxwarden lab up`, or name the directory of a running one with --inventory',
    });
  }
  const { control, token } = run;
  async function ask<T>(method: 'GET' | 'POST', path: string, schema: z.ZodType<T>): Promise<T> {
    let status: number;
    let body: unknown;
    try {
      [status, body] = await withDeadline(clock, TIMEOUT_MS, signal, async (inner) => {
        const headers = { authorization: `Bearer ${token}` };
        const response = await request(`${control}/${path}`, { method, headers, signal: inner });
        return [response.statusCode, await response.body.json()];
      });
    } catch (error) {
      if (signal?.aborted === true) throw error;
      throw new FailedError(`the lab (process ${run?.pid}) does not respond: ${messageOf(error)}`, {
        cause: error,
      });
    }
    const refusal = LabRefusal.safeParse(body);
    if (refusal.success) {
      const { error, hint } = refusal.data;
      throw status === 400 ? new InputError(error, { hint }) : new FailedError(error, { hint });
    }
    const answer = schema.safeParse(body);
    if (!answer.success) {
      throw new FailedError('the running lab was started by another version of ProxWarden', {
        hint: 'stop it with `proxwarden lab down`, then start it again',
        cause: answer.error,
      });
    }
    return answer.data;
  }
  return {
    status: () => ask('GET', 'status', LabReport),
    perform: async (verb, name) =>
      (await ask('POST', `${verb}?name=${encodeURIComponent(name)}`, LabDone)).message,
    down: async () => (await ask('POST', 'down', LabDone)).message,
  };
}
