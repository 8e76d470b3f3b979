/**
 * Completes operations in which an earlier version was killed. Each file in `cut/` contains one scenario of release
 * 8188ca78: its world, that version's requests and their times, and its state directory in the middle of each step. The
 * current lab gets the same requests up to the kill, and the old directory; then the current commands resume.
 *
 * A normal run tests each step once, and every fourth of those that another scenario also has; SOAK=1 tests all.
 */

import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { describe, test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import * as z from 'zod';
import type { QuickOrder } from '../../lib/lab/guests/shell.ts';
import type { LabRequest } from '../../lib/lab/types.ts';
import { isDrillVmid } from '../../lib/model/copies/drill.ts';
import { here } from '../support/harness/programs.ts';
import { Stage } from '../support/harness/stage.ts';
import { playOn } from '../support/harness/steps.ts';
import { TOKEN, WorldFile } from '../support/harness/world.ts';
import { SOAK } from '../support/switches.ts';
import { assertWell } from './staged.ts';

const FOLDER = join('test', 'faults', 'cut');

const Call = z.object({
  /** Milliseconds since the story began. */
  at: z.number(),
  node: z.string(),
  /** For a switch of the node's plug. */
  plug: z.enum(['on', 'off']).optional(),
  /** For an order to its root shell. */
  order: z.custom<QuickOrder>().optional(),
  /** For a request to its API. */
  method: z.enum(['POST', 'PUT', 'DELETE']).optional(),
  path: z.string().default(''),
  body: z.string().default(''),
  /** The task that the request started. */
  task: z.string().optional(),
});
type Call = z.infer<typeof Call>;

const Story = z.object({
  world: WorldFile,
  inventory: z.string(),
  before: z.array(z.string()),
  cut: z.string(),
  /** How long the commands before the last one took, ms. */
  took: z.array(z.number()),
  calls: z.array(Call),
  cuts: z.array(
    z.object({
      /** The step in which it was killed. */
      label: z.string(),
      /** When it was killed, and after how many calls. */
      at: z.number(),
      calls: z.number(),
      files: z.record(z.string(), z.unknown()),
    }),
  ),
});

const Journal = z.looseObject({ status: z.string(), steps: z.array(z.unknown()) });

function storyOf(name: string): z.infer<typeof Story> {
  return Story.parse(JSON.parse(gunzipSync(readFileSync(join(FOLDER, `${name}.json.gz`))).toString()));
}

/** Repeats the actions of the earlier version. Tasks have other names now, and may take longer. */
class Earlier {
  readonly #stage: Stage;
  readonly #begun: number;
  /** The present tasks, by their old names. */
  readonly #tasks = new Map<string, string>();

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#begun = stage.clock.now();
  }

  async until(at: number): Promise<void> {
    await this.#stage.clock.sleep(Math.max(this.#begun + at - this.#stage.clock.now(), 0));
  }

  async ask(calls: readonly Call[]): Promise<void> {
    for (const call of calls) {
      await this.until(call.at);
      const lab = this.#stage.labs.of(call.node);
      if (call.plug !== undefined) lab.setPlug(call.node, call.plug);
      else if (call.order !== undefined) await lab.shell(call.node, call.order);
      else await this.#request(call);
    }
  }

  async #request({ node, method = 'POST', path, body, task }: Call): Promise<void> {
    const request: LabRequest = {
      method,
      path: this.now(path),
      headers: {
        authorization: `PVEAPIToken=${TOKEN}`,
        'content-type': 'application/x-www-form-urlencoded',
      },
      body: withoutDigest(this.now(body)),
    };
    for (let tries = 0; ; tries += 1) {
      const answer = await this.#stage.labs.of(node).serve(node, request, undefined);
      if (answer.status === 200) {
        if (task !== undefined)
          this.#tasks.set(task, z.object({ data: z.string() }).parse(JSON.parse(answer.body)).data);
        return;
      }
      // The previous task has not finished yet.
      assert.ok(tries < 300, `${method} ${path}: ${answer.status} ${answer.statusText}`);
      await this.#stage.clock.sleep(1000);
    }
  }

  /** Returns the text with the present names of tasks. */
  now(text: string): string {
    return [...this.#tasks].reduce((all, [old, now]) => all.replaceAll(old, now), text);
  }
}

/** Removes the digest, which belongs to a config as the lab wrote it then. */
function withoutDigest(body: string): string {
  const form = new URLSearchParams(body);
  form.delete('digest');
  return form.toString();
}

async function finish(name: string, number: number): Promise<void> {
  const { world, inventory, before, cut, took, calls, cuts } = storyOf(name);
  const killed = cuts[number];
  assert.ok(killed !== undefined);
  const stage = new Stage(world, { inventory });
  await playOn(stage, async (step) => {
    const earlier = new Earlier(stage);
    const asked = earlier.ask(calls.slice(0, killed.calls));
    const lasts = [...took];
    stage.program = async () => {
      await stage.clock.sleep(lasts.shift() ?? 0);
      return 0;
    };
    for (const text of before) await step(text);
    stage.program = async () => {
      await Promise.all([asked, earlier.until(killed.at)]);
      for (const [path, content] of Object.entries(killed.files)) {
        const file = join(stage.stateOf('a'), path);
        mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
        writeFileSync(file, earlier.now(JSON.stringify(content)), { mode: 0o600 });
      }
      return null;
    };
    await step(cut);
    stage.program = here;
    stage.answers.splice(0);
    await assertWell(stage, step);
    for (const [path, content] of Object.entries(killed.files)) {
      if (Journal.safeParse(content).data?.status !== 'running') continue;
      const { status } = Journal.parse(JSON.parse(readFileSync(join(stage.stateOf('a'), path), 'utf8')));
      assert.ok(status === 'done' || status === 'cancelled', `${path}: ${status}`);
    }
    const left = stage.labs.containers().filter(({ vmid }) => isDrillVmid(vmid));
    const mayStay = name.includes('standby') ? 2 : 0;
    assert.ok(left.length <= mayStay, `left: ${left.map(({ vmid }) => vmid).join(', ')}`);
  });
}

describe('resumes an operation that an earlier version left interrupted:', () => {
  const taken = new Set<string>();
  for (const file of readdirSync(FOLDER).filter((one) => one.endsWith('.json.gz'))) {
    const name = basename(file, '.json.gz');
    for (const [number, { label }] of storyOf(name).cuts.entries()) {
      if (taken.has(label) && number % 4 !== 0 && !SOAK) continue;
      taken.add(label);
      test(`${name}, ${label}`, () => finish(name, number));
    }
  }
});
