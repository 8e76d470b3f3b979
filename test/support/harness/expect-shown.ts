/** Expectations about what the owner sees: notifications, `status` and the status page. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import type { Stage } from './stage.ts';

export type Check = (stage: Stage, ...groups: string[]) => void | Promise<void>;

const Status = z.object({
  needs: z.array(z.object({ title: z.string() })),
  containers: z.array(z.object({ container: z.string(), verdict: z.string() })),
});

export const SHOWN_CHECKS: readonly (readonly [RegExp, Check])[] = [
  [
    /^subjects (.+)$/,
    ({ mails }, list = '') => {
      const [subjects, patterns] = [mails.splice(0).map(({ subject }) => subject), list.split(' | ')];
      assert.equal(subjects.length, patterns.length, subjects.join('\n'));
      for (const [n, pattern] of patterns.entries()) assert.match(subjects[n] ?? '', new RegExp(pattern));
    },
  ],
  [
    /^health (\S+) (\S+)$/,
    async (s, name, health) => {
      const { containers } = Status.parse(await s.json(['status']));
      assert.equal(containers.find(({ container }) => container === name)?.verdict, health);
    },
  ],
  [
    /^required (.+)$/,
    async (s, title) => assert.equal(Status.parse(await s.json(['status'])).needs[0]?.title, title),
  ],
  [
    /^page (ok|warn|bad)$/,
    async (s, color) => assert.equal(/<h1 class="(\w+)"/.exec(await pageOf(s))?.[1], color),
  ],
  [
    /^outage of (\S+) on the page$/,
    async (s, node = '') => {
      const [facts = '', predictions = ''] = (await pageOf(s)).split('id="audit"');
      assert.match(facts, new RegExp(`${node} offline[^]*class="incident bad"`));
      assert.doesNotMatch(predictions, new RegExp(`${node} (fails|is down)`));
    },
  ],
];

async function pageOf(stage: Stage): Promise<string> {
  const file = join(stage.folder, 'status.html');
  await stage.command(['report', '--format', 'html', '--out', file]);
  return readFileSync(file, 'utf8');
}
