/** Which of two running copies keeps running. `SOAK=1` plays the whole table, and otherwise every seventh row. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { GuestKind } from '../../../lib/model/cluster/guest-kind.ts';
import { KINDS, playHome, type StoryStep } from '../../support/harness/one-guest.ts';
import { SOAK } from '../../support/switches.ts';

const [OLD, NEWER] = [101, 1_000_101];
const MOVED = ['cron', 'run failover web --planned --to pve2', 'cron', 'two copies may run'];
const GONE_BACK = [...MOVED, `stop ${NEWER} by hand`, `start ${OLD} by hand`, 'cron', 'wait 2h'];

const newIp = (text: string): string => text.replace('10.0.0.101', '10.0.0.77');
const newMac = (text: string): string => text.replace(/BC:24:11[:\w]+/, 'BC:24:11:0E:0E:01');
/** What the owner changes in the newer copy's config. */
const NETWORKS: Readonly<Record<string, (config: string) => string>> = {
  unchanged: (text) => text,
  'new IP': newIp,
  'new MAC': newMac,
  'new MAC and IP': (text) => newMac(newIp(text)),
  'link down': (text) => text.replace('bridge=vmbr0', 'bridge=vmbr0,link_down=1'),
};

function expectRunning(...vmids: number[]): StoryStep {
  return ({ labs }) => assert.deepEqual(new Set(labs.running().map(({ vmid }) => vmid)), new Set(vmids));
}

function deleteAndRestore(kind: GuestKind, node = 'pve2'): string[] {
  const archive = `${kind === 'lxc' ? 'restore=1 ostemplate' : 'archive'}=BACKUP(${NEWER},1)`;
  return [
    'the owner deletes copy 2 of web',
    `api POST /nodes/${node}/${kind} vmid=${NEWER} storage=local ${archive}`,
    'wait 40s',
  ];
}

/** A VM keeps its UUID, so it collides and is a proven copy whatever its addresses. */
function outcome(kind: GuestKind, network: string, isOldFirst: boolean, hasState: boolean): StoryStep[] {
  if (network === 'link down' || (kind === 'lxc' && network === 'new MAC and IP'))
    return [expectRunning(OLD, NEWER), 'expect said /proxwarden adopt web/'];
  // Without the state the newer copy's MAC address is the known one, so the old copy is not a proven copy.
  if (kind === 'lxc' && network === 'new MAC' && !hasState)
    return [expectRunning(OLD, NEWER), 'expect mail /(?=.*split-brain).*pct shutdown 101/'];
  if (!isOldFirst) return [expectRunning(NEWER)];
  return kind === 'lxc' && network === 'new MAC'
    ? [expectRunning(OLD, NEWER), 'expect mail /pct shutdown 1000101/']
    : [expectRunning(OLD)];
}

const BOTH = [true, false];
const ROWS = KINDS.flatMap((kind) =>
  Object.entries(NETWORKS).flatMap(([network, edit]) =>
    BOTH.flatMap((isOldFirst) =>
      BOTH.flatMap((isKept) =>
        BOTH.map((hasState) => ({ kind, network, edit, isOldFirst, isKept, hasState })),
      ),
    ),
  ),
);

for (const { kind, network, edit, isOldFirst, isKept, hasState } of ROWS.filter(
  (_, index) => SOAK || index % 7 === 2,
))
  test(`${kind}, old copy ${isOldFirst ? 'first' : 'second'}, newer one ${isKept ? 'kept' : 'restored'}, ${network}, state ${hasState ? 'kept' : 'lost'}`, () =>
    playHome({ kind }, [
      ...(isOldFirst ? GONE_BACK : [...MOVED, `stop ${NEWER} by hand`]),
      ...(isKept ? [] : deleteAndRestore(kind)),
      ({ lab }) => lab.editConfig(NEWER, edit),
      `start ${NEWER} by hand`,
      ...(isOldFirst ? [] : ['wait 20m', `start ${OLD} by hand`]),
      ...(hasState ? [] : ['wipe state']),
      'cron 2',
      ...outcome(kind, network, isOldFirst, hasState),
    ]));

const START = `start ${NEWER} by hand`;
const STORIES: Readonly<Record<string, readonly StoryStep[]>> = {
  'a copy with another IP address does not pass the checks': [
    ...MOVED,
    `stop ${NEWER} by hand`,
    ({ lab }) => lab.editConfig(NEWER, newIp),
    START,
    'wait 20m',
    'cron',
    'expect health web unhealthy',
  ],
  'the old copy stays first if the newer one is started again': [
    ...GONE_BACK,
    START,
    'cron',
    START,
    'cron',
    expectRunning(OLD),
  ],
  'a quick restart of the current copy does not make an old one first': [
    ...MOVED,
    `start ${OLD} by hand`,
    'wait 2h',
    `stop ${NEWER} by hand`,
    START,
    'cron',
    expectRunning(NEWER),
  ],
  'the old copy stays first if the newer one is restored on another node': [
    ...GONE_BACK,
    ...deleteAndRestore('lxc', 'pve3'),
    START,
    'cron 2',
    expectRunning(OLD),
  ],
  'the old copy stays first if the newer one is restored on the node that it has left': [
    ...MOVED,
    `migrate ${NEWER} to pve3`,
    'cron',
    ...GONE_BACK.slice(MOVED.length),
    ...deleteAndRestore('lxc'),
    START,
    'cron 2',
    expectRunning(OLD),
  ],
  'a restore on another node is first if the old copy has only just started': [
    ...MOVED,
    ...deleteAndRestore('lxc', 'pve3'),
    `start ${OLD} by hand`,
    'wait 2m',
    START,
    'wait 20m',
    'cron 2',
    expectRunning(NEWER),
  ],
  'the owner returns to the newer copy': [
    ...GONE_BACK,
    `stop ${OLD} by hand`,
    START,
    'cron 2',
    expectRunning(NEWER),
    'expect exit 0',
  ],
  'a newcomer with another MAC address and DHCP is reported': [
    ...GONE_BACK,
    ({ lab }) => lab.editConfig(NEWER, (text) => newMac(text).replace(/ip=[\d./]+/, 'ip=dhcp')),
    START,
    'cron',
    expectRunning(OLD, NEWER),
    'expect mail /pct shutdown 1000101/',
  ],
  'the clocks of the nodes may be ahead': ['clock -1h', ...GONE_BACK, START, 'cron', expectRunning(OLD)],
  'the clocks of the nodes may be behind': ['clock +1h', ...GONE_BACK, START, 'cron', expectRunning(OLD)],
  'with an unread task log the current copy stays': [
    ...GONE_BACK,
    START,
    'always /GET .nodes.pve2.tasks/ answers 500 got timeout',
    'cron',
    expectRunning(NEWER),
  ],
  'after a rotation of the task log the current copy stays': [
    ...GONE_BACK,
    'task log of pve2 rotates',
    'task log of pve2 rotates',
    START,
    'cron',
    expectRunning(NEWER),
  ],
  'after its migration the current copy stays': [
    ...GONE_BACK,
    `migrate ${NEWER} to pve3`,
    START,
    'cron',
    expectRunning(NEWER),
  ],
};
for (const [title, steps] of Object.entries(STORIES)) test(title, () => playHome({}, steps));
