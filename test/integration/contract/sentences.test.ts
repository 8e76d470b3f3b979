/**
 * Lists every error text of the recordings, from calls and tasks, with the message that the user gets for it, in
 * sentences.txt. Read the changed lines there whenever it changes (`RECORD=1 npm test -- sentences`).
 */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import * as z from 'zod';
import { RequestError } from '../../../lib/pve/http/failure.ts';
import { waitForTask } from '../../../lib/pve/task.ts';
import { textOf } from '../../../lib/util/advice.ts';
import { PveError } from '../../../lib/util/errors.ts';
import { count } from '../../support/contract/count.ts';
import { client, jumpingClock, refuse, serve, json } from '../../support/pve/harness.ts';
import { RECORD } from '../../support/switches.ts';
import { replies, type Reply } from './recordings.ts';

const FILE = 'test/integration/contract/sentences.txt';
const UPID = 'UPID:pve1:0000022B:00043D51:6B034DAF:vzstart:101:proxwarden@pve!cli:';
const Log = z.object({ data: z.array(z.looseObject({ t: z.string().default('') })) });
const Refusal = z.object({ errors: z.record(z.string(), z.string()) });
const Ended = z.object({ data: z.looseObject({ exitstatus: z.string() }) });

/** Keeps one item of each kind, whatever its vmids and process numbers. */
function distinct<T>(items: readonly T[], key: (item: T) => string): T[] {
  return [...new Map(items.map((item) => [key(item).replaceAll(/\d{3,}/g, 'N'), item])).values()];
}

async function sentenceOf(reply: Reply): Promise<string> {
  const server = await serve((request, response) =>
    request.method === 'GET'
      ? json(response, [])
      : refuse(response, reply.status, reply.statusText, reply.body === '' ? undefined : reply.body),
  );
  const api = client([server.endpoint]);
  try {
    await api.start('pve1', 101);
    throw new Error('it succeeded');
  } catch (error) {
    assert(error instanceof RequestError, String(error));
    assert(!/\n|undefined|\$\d/.test(error.message), error.message);
    return `${error.message}${error.hint === undefined ? '' : `\n    → ${textOf(error.hint)}`}`.replaceAll(
      server.endpoint,
      'https://pve1:8006',
    );
  } finally {
    await api.close();
    await server.close();
  }
}

async function sentenceOfTask(log: readonly string[], exitstatus: string): Promise<string> {
  const api: Parameters<typeof waitForTask>[0] = {
    taskStatus: (upid) => Promise.resolve({ upid, node: 'pve1', running: false, exitstatus }),
    taskLog: () => Promise.resolve([...log]),
  };
  try {
    await waitForTask(api, UPID, { clock: jumpingClock(), limitMs: 1000 });
    return 'done';
  } catch (error) {
    assert(error instanceof PveError, String(error));
    assert.doesNotMatch(error.message, /: (exit status \d+|job errors)$/);
    return error.message;
  }
}

test('every recorded error produces a one-line message that says what to do', async (t) => {
  const all = replies();
  const errors = distinct(
    all.filter(({ status }) => status >= 400),
    ({ status, statusText, body }) =>
      `${status} ${statusText} ${JSON.stringify(Refusal.safeParse(body).data)}`,
  );
  const tasks = distinct(
    all.flatMap(({ where, body }) => {
      const log = where.endsWith('/log') ? Log.safeParse(body).data?.data.map((line) => line.t) : undefined;
      const task = where.replace(/\/log$/, '');
      const end = all.find((reply) => reply.where === `${task}/status-final`);
      const exitstatus = Ended.safeParse(end?.body).data?.data.exitstatus;
      return log === undefined || exitstatus === undefined || exitstatus === 'OK'
        ? []
        : [{ log, exitstatus }];
    }),
    ({ log, exitstatus }) => `${exitstatus} ${log.filter((line) => /ERROR|WARN/.test(line)).join()}`,
  );
  const lines: string[] = [];
  for (const reply of errors.toSorted(
    (a, b) => a.status - b.status || (a.statusText < b.statusText ? -1 : 1),
  ))
    lines.push(`${reply.status} ${reply.statusText}`, `    ${await sentenceOf(reply)}`, '');
  for (const { log, exitstatus } of tasks)
    lines.push(`task: ${exitstatus}`, `    ${await sentenceOfTask(log, exitstatus)}`, '');
  const text = `${lines.join('\n').replaceAll('http://127.0.0.1', 'https://pve1')}\n`;
  if (RECORD) writeFileSync(FILE, text);
  assert.equal(text, readFileSync(FILE, 'utf8'));
  count(
    t,
    `Client: checked the messages for ${errors.length} distinct errors and ${tasks.length} failed tasks`,
  );
  assert(errors.length > 70 && tasks.length > 15);
});
