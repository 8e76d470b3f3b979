/** Invariant 12: once the faults have ended, every guest runs again, automatically or by the commands that its alert names. */

import assert from 'node:assert/strict';
import { guestPath } from '../../../lib/pve/calls.ts';
import { textOf } from '../../../lib/util/advice.ts';
import type { Stage } from './stage.ts';

type Step = (text: string) => Promise<void>;

/** Some alerts are sent only after ten minutes, and a failed start is retried after five. */
const POLLS = 12;
/** One command may uncover the next obstacle. */
const ALERTS = 3;

/** Asserts invariant 12 for these guests, and runs the commands that their alerts name. Returns how many needed a command. */
export async function assertRecovers(stage: Stage, step: Step, names: readonly string[]): Promise<number> {
  let advised = 0;
  for (const name of names) {
    const isUp = (): boolean => stage.rules.inService(name).length > 0;
    const ran: string[] = [];
    for (let alerts = 0; ; alerts += 1) {
      for (let polls = 0; polls < POLLS && !isUp(); polls += 1) await step('cron');
      if (isUp()) break;
      // The commands have brought back a guest that its owner had stopped, and the alert is no longer shown.
      const { needs, containers } = stage.state();
      const isSettled = ran.length > 0 && needs[`container ${name}`]?.dormant === true;
      if (isSettled && containers[name]?.verdict?.kind === 'stopped-by-hand') break;
      assert.ok(alerts < ALERTS, `12: ${name} is still down after ${ran.join(', ')}`);
      for (const command of advisedCommands(stage, name)) {
        if (isUp()) break;
        ran.push(`\`${command}\``);
        await runAsPrinted(stage, step, command);
      }
    }
    if (ran.length > 0) advised += 1;
  }
  return advised;
}

/** The commands in the alert about a guest: those of its next step, or else those of its text. */
function advisedCommands(stage: Stage, name: string): string[] {
  const need = stage.state().needs[`container ${name}`];
  assert.ok(need?.toldAt != null, `12: ${name} is down, but no alert reports it`);
  const commands = [need.next ?? '', need.text]
    .map((text) => [...textOf(text).matchAll(/`((?:proxwarden|pct|qm|ha-manager) [^`]+)`/g)])
    .find((found) => found.length > 0);
  assert.ok(
    commands,
    `12: the alert about ${name} names no command: ${need.text} → ${textOf(need.next ?? '')}`,
  );
  return [...new Set(commands.flatMap(([, line = '']) => line.split(' && ')))];
}

async function runAsPrinted(stage: Stage, step: Step, command: string): Promise<void> {
  if (command.startsWith('proxwarden ')) {
    await step(`run ${command.slice('proxwarden '.length)}`);
    // Only the attempt shows that the source cannot be backed up, and an older backup needs a confirmation.
    const reason = stage.state().containers[command.split(' ')[2] ?? '']?.error?.reason ?? '';
    const [, older] = /To use it, run `proxwarden (failover [^`]+)`/.exec(reason) ?? [];
    if (stage.exit !== 0 && older !== undefined) await step(`run ${older}`);
    // These commands only report, and their exit code is the guest's health.
    if (!/^proxwarden (status|check|decide)\b/.test(command))
      assert.equal(stage.exit, 0, `12: the advised \`${command}\` has failed`);
    return;
  }
  const [, sid] = /^ha-manager remove (\S+)$/.exec(command) ?? [];
  if (sid !== undefined) return step(`api DELETE /cluster/ha/resources/${sid}`);
  const [, verb, vmid] = /^(?:pct|qm) (unlock|destroy|start) (\d+)/.exec(command) ?? [];
  const guest = stage.labs.containers().find((one) => one.vmid === Number(vmid));
  assert.ok(guest, `12: the advised \`${command}\` cannot be run`);
  await step(
    verb === 'destroy' ? `api DELETE ${guestPath(guest.node, guest)}` : `${verb ?? ''} ${guest.vmid} by hand`,
  );
  await step('wait 5s');
}
