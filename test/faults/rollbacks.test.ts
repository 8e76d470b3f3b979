/**
 * Invariant 11 in every mode: a move that cannot finish is rolled back without a command. The source serves again, with
 * its permissions, pool and firewall rules, and can then be moved. SOAK=1 plays every row, and ONLY=PATTERN those whose
 * name matches.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Step } from '../support/harness/steps.ts';
import { TASK_ERRORS } from '../support/harness/task-errors.ts';
import { ONLY, SOAK } from '../support/switches.ts';
import { Unattended } from './passing/home.ts';
import { callOf, hasMode, MODES, type Mode } from './passing/table.ts';

const MOVE = 'run failover web --planned --to pve2 --yes';
const restoreOf = (mode: Mode, outage: 'service' | 'node' = 'service'): string =>
  `/${callOf({ mode, outage, step: 'restore' })}/`;
const NO_START = `each start of 101 on pve2 fails with ${TASK_ERRORS.start.plain}`;
const COPY_ASIDE = /SHELL move-config nodes.pve2/;
const CONFIG_BACK = /SHELL move-config proxwarden/;
const START = `/${callOf({ mode: 'default', outage: 'service', step: 'start' })}/`;

/** With `same-vmid`, LXC's post-stop hook writes the copy's config again, just before or after that call. */
function lateHook(when: 'before' | 'after', call: RegExp): Step {
  return ({ lab, labs }) => {
    let text = '';
    const remember = (): undefined => void lab.editConfig(101, (config) => (text = config));
    const write = (): undefined => void lab.writeConfig('nodes/pve2/lxc/101.conf', text);
    labs.traps.push({ when: 'before', pattern: COPY_ASIDE, times: 1, spring: remember });
    labs.traps.push({ when, pattern: call, times: 1, spring: write });
  };
}

/** The steps until the cause has ended. */
const CAUSES: Readonly<Record<string, (mode: Mode) => readonly Step[]>> = {
  'the failed node returns': (mode) => [
    `before ${restoreOf(mode, 'node')}: revive pve1`,
    ...(mode === 'standby' ? [`1 times ${restoreOf(mode, 'node')} waits 9s`] : []),
    'kill pve1',
    'cron 3',
  ],
  'the backup fails': () => [`each dump of 101 fails with ${TASK_ERRORS.dump.plain}`, MOVE],
  'the restore fails': () => [`each restore of 101 fails with ${TASK_ERRORS.restore.plain}`, MOVE],
  'the archive cannot be read': (mode) => [
    `before ${restoreOf(mode)}: unmount nas from pve2`,
    MOVE,
    'mount nas on pve2',
  ],
  'the extraction fails': () => ['pve2 reads archives wrongly', MOVE, 'pve2 reads archives rightly'],
  'the target reboots during the restore': (mode) => [
    `after ${restoreOf(mode)}: in 5s: kill pve2`,
    MOVE,
    'revive pve2',
  ],
  'the copy does not start': () => [NO_START, MOVE],
  'the copy fails its checks': () => ['break web on pve2', MOVE],
  'the copy fails its checks while runs poll it': () => ['break web on pve2', `${MOVE} &`, 'cron 5', 'join'],
  'the target reboots with a copy that fails its checks': () => [
    'break web on pve2',
    `after ${START}: in 30s: kill pve2`,
    MOVE,
    'revive pve2',
  ],
  'the target is cut off with a copy that fails its checks': () => [
    'break web on pve2',
    `after ${START}: in 30s: cut pve2`,
    MOVE,
    'cron 2',
    'mend pve2',
    // With a new vmid, the rollback has fenced that node.
    'plug pve2 on',
  ],
  'the copy of a failback fails its checks': () => [
    MOVE,
    'cron',
    'break web on pve1',
    'run failback web --yes',
  ],
};

/** The causes that need a config to be moved. */
const SAME_VMID_CAUSES: typeof CAUSES = {
  'the config of a failed copy reappears at once': () => [NO_START, lateHook('after', COPY_ASIDE), MOVE],
  'the config of a failed copy reappears late': () => [NO_START, lateHook('before', CONFIG_BACK), MOVE],
  'the run dies after it has set the copy aside': () => [NO_START, `after ${COPY_ASIDE}: runner dies`, MOVE],
  'the run dies after it has moved the config back': () => [
    NO_START,
    `after ${CONFIG_BACK}: runner dies`,
    MOVE,
  ],
  'the shell fails while the copy is set aside': () => [NO_START, `1 times ${COPY_ASIDE} answers lost`, MOVE],
  'the shell fails while the config is moved back': () => [
    NO_START,
    `1 times ${CONFIG_BACK} answers lost`,
    MOVE,
  ],
};

const ROWS = (['a container', 'a VM'] as const).flatMap((layout) =>
  MODES.filter((mode) => hasMode(layout, mode)).flatMap((mode) =>
    Object.entries({ ...CAUSES, ...(mode === 'same-vmid' ? SAME_VMID_CAUSES : {}) })
      .filter(([cause]) => layout === 'a container' || cause !== 'the extraction fails')
      .map(([cause, steps]) => ({ layout, mode, cause, steps, name: `${layout}, ${mode}: ${cause}` })),
  ),
);

/** CI plays each cause with `same-vmid`, where the copy shares all that belongs to the vmid, and a few of the others. */
const rows = ROWS.filter(({ mode, name }, index) =>
  ONLY === undefined ? SOAK || mode === 'same-vmid' || index % 13 === 0 : new RegExp(ONLY).test(name),
);

for (const { layout, mode, cause, steps, name } of rows)
  test(`a rollback leaves the source as it was: ${name}`, () =>
    new Unattended(layout, undefined, mode).play(async (home) => {
      const [source, target] = cause.includes('failback') ? ['pve2', 'pve1'] : ['pve1', 'pve2'];
      await home.step(...steps(mode), 'tasks well');
      await home.minutes(5, () => home.node === source);
      await home.minutes(2);
      assert.deepEqual([home.node, home.stage.labs.running().length], [source, 1]);
      home.assertAttachedIntact();
      const [running] = home.stage.labs.running();
      await home.step(`expect onboot ${running?.vmid} ${mode === 'autostart: proxwarden' ? 'off' : 'on'}`);
      if (home.record?.error != null) await home.step('run ack web');
      await home.step('fix web', `run failover web --planned --to ${target} --yes`, 'expect exit 0');
      assert.equal(home.node, target);
      home.assertAttachedIntact();
    }));
