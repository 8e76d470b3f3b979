/** Plays one obstacle in a home after `init`. The owner does what the refusal says, and nothing else. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import { adviceViolations } from '../../support/harness/advice-rule.ts';
import { Home } from '../random/default-setup/home.ts';
import type { Setup } from '../random/default-setup/setups.ts';
import { atTerminal, onNode } from '../random/default-setup/terminal.ts';

export type Layout = Setup['topology'];
/** In a scenario's step, VMID and NODE stand for the copy of web that served last. */
export type Step = string | ((scene: Scene) => unknown);

export interface Obstacle {
  readonly title: string;
  /** A failover is confirmed after pve1 has failed. A failback follows once pve1 has recovered. */
  readonly blocks: 'failover' | 'failback';
  /** Default: all. */
  readonly layouts?: readonly Layout[];
  readonly traits?: Setup['traits'];
  /** Before pve1 fails. */
  readonly before?: readonly Step[];
  /** Just before the command. */
  readonly cause?: readonly Step[];
  /** Replaces the runbook's command. */
  readonly command?: string;
  /** What the first refusal must say. */
  readonly says: RegExp;
  /** Advice that is no command, and how the owner follows it. */
  readonly manual?: readonly (readonly [advice: RegExp, ...steps: Step[]])[];
  /** Where web must serve in the end. Default: away from pve1 after a failover, and as pve1/101 after a failback. */
  readonly ends?: RegExp;
}

export class Scene {
  readonly home: Home;
  /** The owner answers the question whether a node is off, instead of passing `--confirm-off`. */
  readonly isAsked: boolean;
  copy = { node: 'pve1', vmid: 101 };
  /** Where the owner runs ProxWarden, if it is installed on the nodes. */
  host = 'pve2';

  constructor(home: Home, isAsked: boolean) {
    this.home = home;
    this.isAsked = isAsked;
  }

  async do(...steps: readonly Step[]): Promise<void> {
    const { home } = this;
    for (const step of steps) {
      home.stage.who = home.hosts.find((host) => host === this.host) ?? home.hosts[0] ?? '';
      const { node, vmid } = this.copy;
      if (typeof step !== 'string') await step(this);
      else await home.step(step.replaceAll('VMID', String(vmid)).replaceAll('NODE', node));
    }
  }

  async run(line: string): ReturnType<typeof atTerminal> {
    const { home } = this;
    await this.do('wait 1s');
    return atTerminal(home.stage, line, [
      ...home.nodes.map(
        (node) =>
          [new RegExp(`Is ${node} powered off`), this.isAsked && !home.isOn(node) ? 'yes' : 'no'] as const,
      ),
      [/\?/, 'yes'],
    ]);
  }

  /** Nothing can be read on the last of two nodes until the owner has lowered its votes, as the first refusal says. */
  async request(line: string): ReturnType<typeof atTerminal> {
    const result = await this.run(line);
    const [, node] = /then run `pvecm expected 1` on (pve\d)/.exec(result.output) ?? [];
    if (node === undefined) return result;
    await this.do(`pvecm expected 1 on ${node}`, 'wait 15s');
    return this.run(line);
  }

  failover(node: string): string {
    return `failover --node ${node}${this.isAsked ? '' : ` --confirm-off ${node}`}`;
  }
}

/** One poll on each host costs a sixth of the service's minute. */
export async function poll({ home }: Scene): Promise<void> {
  await home.step('wait 30s');
  for (const host of home.hosts) await home.step(`as ${host}`, 'run check-and-failover');
}

/** Sets a key of a guest's entry, such as `web.mode`, or deletes it. */
export function set(key: string, value?: unknown): Step {
  return ({ home }) => {
    const folder = join(home.stage.folder, 'inventory');
    const path = ['guests', ...key.split('.')];
    for (const name of readdirSync(folder).filter((file) => file.endsWith('.yaml'))) {
      const document = parseDocument(readFileSync(join(folder, name), 'utf8'));
      if (!document.hasIn(path.slice(0, 2))) continue;
      if (value === undefined) document.deleteIn(path);
      else document.setIn(path, value);
      return writeFileSync(join(folder, name), document.toString());
    }
    throw new Error(`the inventory has no entry for ${key}`);
  };
}

function runningCopies({ home }: Scene): Scene['copy'][] {
  return home.stage.labs.running().filter(({ hostname }) => hostname === 'web');
}

export async function failOver(scene: Scene): Promise<void> {
  assert.equal((await scene.request('failover --node pve1 --confirm-off pve1')).code, 0);
  scene.copy = runningCopies(scene)[0] ?? scene.copy;
}

/** Follows each part of the advice. Then repeats the command, unless the advice has replaced it. */
async function follow(
  scene: Scene,
  { manual = [] }: Obstacle,
  advice: readonly string[],
  command: string,
): Promise<void> {
  const moves: string[] = [];
  for (const part of advice) {
    const [, ...steps] = manual.find(([pattern]) => pattern.test(part)) ?? [];
    await scene.do(...steps);
    if (steps.length > 0 && !part.includes(', and run `')) continue;
    const [, line, node] = /`([^`]+)`(?: on (pve\d))?/.exec(part) ?? [];
    assert.ok(line !== undefined, `9: the owner cannot follow "${part}"`);
    const [, own] = /^proxwarden (.*)/.exec(line) ?? [];
    if (own === undefined) await onNode(scene.home.stage, node ?? 'pve2', line);
    else {
      scene.host = node ?? scene.host;
      if (/^fail(over|back) /.test(own)) moves.push(own);
      else assert.equal((await scene.run(own)).code, 0, `9: \`${line}\` has failed`);
    }
  }
  await scene.do('wait 15s');
  for (const move of moves.length > 0 ? moves : [command])
    assert.equal((await scene.request(move)).code, 0, `9: an obstacle remains for \`${move}\``);
}

async function play(scene: Scene, obstacle: Obstacle): Promise<void> {
  const { blocks, before = [], cause = [], says } = obstacle;
  const { stage } = scene.home;
  const isFailback = blocks === 'failback';
  await scene.home.init();
  await scene.do('join', set('hass'), ...before, 'kill pve1', poll);
  if (isFailback) await scene.do(failOver, 'revive pve1', 'wait 1m', poll, poll);
  await scene.do(...cause);
  const command = obstacle.command ?? (isFailback ? 'failback web --original-vmid' : scene.failover('pve1'));
  const { output } = await scene.request(command);
  const isReferred = output.includes('`proxwarden status` for the next step');
  const refusal = isReferred
    ? (await scene.run('status')).output
    : output.slice(Math.max(output.lastIndexOf('proxwarden: '), 0));
  // A failback that keeps the original has its advice in the result.
  const advice = refusal.match(/(?<=→ ).*/g) ?? [refusal.slice(refusal.lastIndexOf('\n') + 1)];
  scene.host = /run proxwarden on (pve\d)/.exec(advice.join())?.[1] ?? scene.host;
  assert.match(refusal, says);
  await follow(scene, obstacle, advice, command);
  const copies = runningCopies(scene).map(({ node, vmid }) => `${node}/${vmid}`);
  assert.match(copies.join(), obstacle.ends ?? (isFailback ? /^pve1\/101$/ : /^pve[23]\/\d+$/));
  assert.ok(!scene.home.down.includes('web'), 'web does not serve');
  stage.check();
  assert.deepEqual([...stage.rules.data.violations(), ...(await adviceViolations(stage.finish()))], []);
}

/** Resolves to the log, and rejects with the end of it. */
export async function playObstacle(obstacle: Obstacle, topology: Layout, isAsked: boolean): Promise<string> {
  const { traits = {} } = obstacle;
  const home = new Home({ topology, alerts: 'email', job: 'all guests', isLarge: false, traits });
  try {
    await play(new Scene(home, isAsked), obstacle);
    return home.stage.finish();
  } catch (error) {
    throw new Error(`${String(error)}\n${home.stage.finish().split('\n').slice(-80).join('\n')}`, {
      cause: error,
    });
  } finally {
    for (const runner of home.stage.machines.alive.values()) runner.die();
    home.stage.close();
  }
}
