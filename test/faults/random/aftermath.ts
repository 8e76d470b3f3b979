/** The end of a story in which the owner has acted: invariants 14 and 15. */

import assert from 'node:assert/strict';
import { isDrillVmid } from '../../../lib/model/copies/drill.ts';
import type { State } from '../../../lib/model/state/state.ts';
import { textOf } from '../../../lib/util/advice.ts';
import type { Stage } from '../../support/harness/stage.ts';
import type { RandomWorld } from './worlds.ts';

type Step = (text: string) => Promise<void>;

/** One command may uncover the next change. */
const ALERTS = 3;
const SETTLES = /`proxwarden (adopt [^`]+|ack \S+ --forget-copy)`/g;
const CONFLICT = /another address, or run `([^`]+)` on (\w+)/;

/** Invariant 14: runs the command that each alert names, until ProxWarden has followed the owner's changes. */
export async function settle({ containers }: RandomWorld, stage: Stage, step: Step): Promise<void> {
  for (const { name } of containers) {
    for (let alerts = 0; ; alerts += 1) {
      const need = openAlert(stage, name);
      const advice = `${textOf(need?.next ?? '')} ${need?.text ?? ''}`;
      const commands = [...advice.matchAll(SETTLES)].map(([, text = '']) => text);
      if (commands.length === 0 && !CONFLICT.test(advice)) break;
      assert.ok(alerts < ALERTS, `14: this advice does not settle ${name}: ${advice}`);
      if (await endConflict(advice, step)) {
        await step('cron 2');
        continue;
      }
      // The alert asks whether a guest is the protected one, and the owner knows which ones are not.
      const command = commands.find((text) => !stage.rules.owner.foreign.has(Number(text.split(' ')[2])));
      // No copy is left that could be adopted.
      if (command === undefined && stage.rules.owner.wiped.has(name)) break;
      assert.ok(command !== undefined, `14: the alert about ${name} only offers to adopt another guest`);
      await step(`run ${command}`);
      if (await endConflict(stage.log.recent(), step)) await step(`run ${command}`);
      assert.equal(stage.exit, 0, `14: the advised \`${command}\` has failed`);
      await step('cron 2');
    }
    const [running] = stage.rules.inService(name);
    if (running !== undefined)
      assert.equal(
        stage.state().containers[name]?.current?.vmid,
        running.vmid,
        `14: ${name} is not followed`,
      );
    assert.doesNotMatch(
      openAlert(stage, name)?.text ?? '',
      /lineage|notes of|generation/,
      `14: no command settles the alert about ${name}`,
    );
  }
  const entries = await stage.run(stage.lab.admin('GET', '/cluster/ha/resources', []));
  for (const vmid of stage.rules.owner.foreign)
    assert.ok(!entries.includes(`:${vmid}"`), `14: the owner's guest ${vmid} still has an autostart block`);
}

/** A dormant alert's condition has ended. It stays on record until the guest has recovered. */
function openAlert(stage: Stage, name: string): State['needs'][string] | undefined {
  const need = stage.state().needs[`container ${name}`];
  return need?.dormant === true ? undefined : need;
}

/** Only the owner may change a guest that is not a proven copy. Returns whether the advice asks for that. */
async function endConflict(advice: string, step: Step): Promise<boolean> {
  const [, commands, node] = CONFLICT.exec(advice) ?? [];
  for (const [, tool, verb, vmid] of commands?.matchAll(/(pct|qm) (set|shutdown) (\d+)/g) ?? [])
    await step(
      verb === 'set'
        ? `api PUT /nodes/${node}/${tool === 'qm' ? 'qemu' : 'lxc'}/${vmid}/config onboot=0`
        : `stop ${vmid} by hand`,
    );
  return commands !== undefined;
}

/** By vmid: the permissions, the pool, the firewall rules and the jobs of each original. */
export function attachments({ containers }: RandomWorld, { lab }: Stage): Map<number, string[]> {
  return new Map(containers.map(({ vmid }) => [vmid, lab.attachedTo(vmid)]));
}

/**
 * Invariant 15: after a failback and a cleanup a guest is as before, apart from what those commands name as kept. A
 * refusal is no violation, since the story may have left the guest without room or in the error state. Returns how many
 * guests are back on their vmids.
 */
export async function goHome(
  { containers }: RandomWorld,
  stage: Stage,
  step: Step,
  before: ReadonlyMap<number, string[]>,
): Promise<number> {
  let home = 0;
  for (const { name, vmid } of containers) {
    const copies = () =>
      stage.labs
        .containers()
        .filter((c) => c.hostname === name && (!isDrillVmid(c.vmid) || c.tags.includes('proxwarden')));
    const current = () => copies().find(({ state }) => state === 'running');
    if ((current()?.vmid ?? vmid) === vmid) continue;
    await step(`run failback ${name} --original-vmid --yes`);
    if (stage.exit !== 0) continue;
    const failback = stage.log.recent();
    await step(`run cleanup ${name} --now --yes ${name}`);
    const told = `${failback}\n${stage.log.recent()}`;
    for (const old of copies().filter(({ state }) => state !== 'running'))
      assert.match(
        stage.log.recent(),
        new RegExp(`\\b${old.vmid}\\b`),
        `15: guest ${old.vmid} is kept without a word`,
      );
    if (current()?.vmid !== vmid) {
      assert.match(
        told,
        new RegExp(`\\b${vmid}\\b`),
        `15: ${name} has not got its vmid back, without a word`,
      );
      continue;
    }
    home += 1;
    if (!stage.rules.owner.deleted.has(vmid))
      assert.deepEqual(
        stage.lab.attachedTo(vmid),
        before.get(vmid),
        `15: what names vmid ${vmid} has changed`,
      );
    const entries = await stage.run(stage.lab.admin('GET', '/cluster/ha/resources', []));
    assert.doesNotMatch(entries, new RegExp(`:\\d*${vmid}"`), `15: an HA entry of ${name} is left`);
  }
  return home;
}

/** Deletes the remaining old copies, and accepts the losses that `cleanup` names. The advised command must work. */
export async function cleanUp({ containers }: RandomWorld, stage: Stage, step: Step): Promise<void> {
  for (const { name } of containers) {
    if (stage.labs.containers().filter(({ hostname }) => hostname === name).length < 2) continue;
    await step(`run cleanup ${name} --now --yes ${name}`);
    const [, advised] = /`proxwarden (cleanup [^`]*--accept-loss [^`]+)`/.exec(stage.log.recent()) ?? [];
    if (advised === undefined) continue;
    await step(`run ${advised}`);
    assert.equal(stage.exit, 0, `9: the advised \`${advised}\` has failed`);
  }
}
