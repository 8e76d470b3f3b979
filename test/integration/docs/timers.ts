/** The manual's table of timers and limits, with the values of the code. */

import assert from 'node:assert/strict';
import { PEER_POLL_MS } from '../../../lib/act/fence/marker-rule.ts';
import { REPEAT_LIMIT_MS } from '../../../lib/act/operation/read-watch.ts';
import { RECENT_BACKUPS } from '../../../lib/decide/backups/to-inspect.ts';
import { UNREAD_BACKUP_WAIT_MS } from '../../../lib/decide/backups/unread.ts';
import { SERVED_MS } from '../../../lib/decide/copies/serving.ts';
import { BOOT_SPREAD_S } from '../../../lib/decide/nodes/silent-peer.ts';
import { FENCED_AFTER_MS } from '../../../lib/decide/nodes/watchdog-record.ts';
import { MAX_READ_AGE_MS } from '../../../lib/decide/proof/evidence.ts';
import { EXTENSION_MS, MAX_POLL_GAP_MS } from '../../../lib/decide/proof/extension.ts';
import { MIN_OFFLINE_MS } from '../../../lib/decide/proof/proof.ts';
import { BOOT_ORDER_WAIT_MAX_MS } from '../../../lib/decide/target/boot-order.ts';
import { DECISION_VALID_MS } from '../../../lib/features/phone/decide/codes.ts';
import { MAX_POWER_OFF_MS } from '../../../lib/features/rehearsal/act/steps.ts';
import { HOLD_SECONDS } from '../../../lib/model/cluster/boot-hold.ts';
import { ONBOOT_DELAY_SECONDS } from '../../../lib/model/cluster/onboot-delay.ts';
import { verifyLimitMs } from '../../../lib/model/inventory/verify-limit.ts';
import { MAX_CLOCK_SKEW_MS } from '../../../lib/model/state/clock-skew.ts';
import { RETENTION_DAYS } from '../../../lib/state/availability.ts';
import { QUORUM_ALERT_DELAY_MS } from '../../../lib/tell/notify/visibility-alerts.ts';
import { formatDuration } from '../../../lib/util/units.ts';
import { markdownTable } from './generated.ts';
import { inventoryOf } from './inventory-of.ts';

/** Sets no timer but `interval`, so the resolved guests have the defaults. */
const INVENTORY = `
cluster: home
api: { endpoints: ['https://10.0.0.11:8006'], token: env:TOKEN }
nodes: { pve1: { fence: [manual] }, pve2: { fence: [manual] } }
defaults:
  nodes: [pve2, pve1]
  backup: { storage: nas }
  failover: { restoreStorage: local-lvm }
  standby: { node: pve2 }
guests:
  frequent: { vmid: 101, interval: 10s, checks: [tcp:10.0.0.53:53] }
  plain: { vmid: 102, checks: [tcp:10.0.0.80:80] }
`;

export function timers(): string {
  const { guests, clusters } = inventoryOf([INVENTORY]);
  const { frequent, plain } = guests;
  const [manual] = clusters['home']?.nodes['pve1']?.fence ?? [];
  assert.ok(frequent !== undefined && plain !== undefined && manual?.driver === 'manual');
  const byInterval = (short: number, long: number): string =>
    `${formatDuration(short)} with an \`interval\` below 1 min, otherwise ${formatDuration(long)}`;
  const standbyGraceMs = (guest: typeof plain): number => guest.standby?.nodeGraceMs ?? guest.nodeGraceMs;
  const rows: readonly (readonly [topic: string, what: string, value: number | string])[] = [
    ['detection', '`serviceGrace`', byInterval(frequent.serviceGraceMs, plain.serviceGraceMs)],
    ['detection', '`nodeGrace`', byInterval(frequent.nodeGraceMs, plain.nodeGraceMs)],
    [
      'detection',
      '`nodeGrace` with a usable standby',
      byInterval(standbyGraceMs(frequent), standbyGraceMs(plain)),
    ],
    ['detection', '`rebootGrace`', plain.rebootGraceMs],
    ['detection', 'delay of the alert about a lost quorum', QUORUM_ALERT_DELAY_MS],
    ['proof', 'maximum age of the reads when a copy starts', MAX_READ_AGE_MS],
    ['proof', 'how long a confirmed failover repeats slow reads', REPEAT_LIMIT_MS],
    ['proof', 'time until an offline node counts as *unreachable*', MIN_OFFLINE_MS],
    ['proof', 'the watchdog’s wait: time until an offline node counts as *fenced*', FENCED_AFTER_MS],
    ['confirmation', 'validity (`manual.valid`)', manual.validMs],
    ['confirmation', 'validity when it is extended for a long recovery', EXTENSION_MS],
    ['confirmation', 'longest gap between polls that still allows the extension', MAX_POLL_GAP_MS],
    ['confirmation', 'validity of the phone’s buttons that confirm', DECISION_VALID_MS],
    ['failover', 'how long an unreadable backup is read again', UNREAD_BACKUP_WAIT_MS],
    ['failover', 'how long a copy waits for the start of earlier guests', BOOT_ORDER_WAIT_MAX_MS],
    ['failover', '`failover.verify`', verifyLimitMs(plain, false)],
    ['failover', '`failover.verify` for a restored VM, unless you set it', verifyLimitMs(plain, true)],
    ['boot', 'boot hold: how long quorum must have lasted before guests start', HOLD_SECONDS * 1000],
    ['boot', 'boot hold: time until a running node removes its own `ran-alone` marker', PEER_POLL_MS],
    ['boot', 'automatic pair: delay of the guests’ start', ONBOOT_DELAY_SECONDS * 1000],
    ['boot', 'mutual pair: wait for the other node before an alert', BOOT_SPREAD_S * 1000],
    ['old copies', 'how long one must run alone to count as your choice', SERVED_MS],
    ['rehearsal', 'time without power until the node counts as failed', MAX_POWER_OFF_MS],
    ['backups', 'number that `backup list` inspects without `--all`', String(RECENT_BACKUPS)],
    ['state', 'allowed difference between the nodes’ clocks', MAX_CLOCK_SKEW_MS],
    ['state', 'history that `report` keeps', `${RETENTION_DAYS} days`],
  ];
  return markdownTable(
    ['topic', 'timer or limit', 'value'],
    rows.map(([topic, what, value]) => [
      topic,
      what,
      typeof value === 'number' ? formatDuration(value) : value,
    ]),
  );
}
