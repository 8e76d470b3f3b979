/** What each condition in `items` means in the lab. The rules reject one that is missing here. */

import { ABSENT, has, nameOf, notifications, type Item, type Told, type Trace, type Truth } from './trace.ts';

type Test = (truth: Truth, subject: string) => boolean;

interface Meaning {
  /** The condition may be reported. */
  readonly holds: Test;
  /** It must not be called resolved or past. */
  readonly persists?: Test;
  /** Its alarm is urgent. */
  readonly isUrgent?: true;
}

const any =
  (kinds: string): Test =>
  (truth) =>
    has(truth, kinds);
const own =
  (kinds: string): Test =>
  (truth, subject) =>
    has(truth, kinds, subject);
const exactly = (test: Test): Meaning => ({ holds: test, persists: test });

const UNREADABLE = `${ABSENT} quorum-lost silent token reads gateway`;
const NO_RUN = 'disk token state outbox record inventory';

const CONDITIONS: Readonly<Record<string, Meaning>> = {
  // With a wrong vmid or check in its entry, a guest cannot be told from one that is down.
  'guest-down': { holds: own('down entry'), persists: own('down'), isUrgent: true },
  'action-required': {
    holds: own('down entry identity'),
    persists: own('down'),
    isUrgent: true,
  },
  'node-down': { holds: own(ABSENT), persists: own('off cut') },
  'monitoring-impaired': {
    holds: any(`${UNREADABLE} ${NO_RUN}`),
    persists: any('token quorum-lost'),
    isUrgent: true,
  },
  'run-failed': { holds: own(NO_RUN), persists: own('disk'), isUrgent: true },
  'not-responding': { holds: (truth, name) => has(truth, 'down entry', name) || has(truth, ABSENT) },
  'boot-hold': { holds: any('down'), isUrgent: true },
  'service-stopped': { holds: own(`timer ${ABSENT} ${NO_RUN}`), persists: own('timer off') },
  'boot-order': { holds: any('quorum-lost'), isUrgent: true },
  'node-reset': { holds: own(ABSENT), persists: own('off cut link') },
  'low-space': exactly(any('full')),
  'backup-not-copied': { holds: any('copying uncopied') },
  'no-backups': { holds: any('uncopied') },
  'duplicate-mac': { holds: own('identity'), isUrgent: true },
  // No story has a slow guest.
  slow: { holds: () => false },
  'stopped-manually': exactly(own('stopped')),
  inventory: { holds: any('inventory cluster-name'), persists: any('inventory'), isUrgent: true },
  paused: { holds: any('paused state'), persists: any('paused') },
  maintenance: exactly(own('maintenance')),
  disarmed: exactly(any('disarmed')),
  unarmed: { holds: own(`sentinel disarmed ${ABSENT} silent`), persists: own('sentinel') },
  'no-spare-vote': { holds: any(ABSENT) },
  jobs: { holds: any('job schedule') },
};

/** The findings of the daily check, by the first word of their subject. */
const FINDINGS: Readonly<Record<string, Meaning>> = {
  // The backups from an outage do not count as usable, nor do those from before an adoption.
  backup: { holds: any('nas broken old-backup uncopied backup-storage schedule'), persists: any('nas') },
  'backup-old': { holds: any('old-backup') },
  'backup-job-disabled': exactly(any('job')),
  // A node in maintenance takes no guest.
  target: { holds: any(`full nas targets maintenance ${ABSENT} silent`) },
  'canary-silent': exactly(any('gateway')),
  // The response of a guest whose copies are in doubt counts as a sign of life of their nodes.
  proof: { holds: any(`disarmed sentinel fences auto silent ${ABSENT}`) },
  quorum: { holds: any(`${ABSENT} silent auto`) },
  restore: { holds: any('mount') },
  'restore-blocked': { holds: any('mount targets') },
  ha: { holds: any('ha') },
  'ha-managed': { holds: any('ha') },
  return: { holds: any('endpoints') },
  'endpoint-moved': { holds: any('endpoints') },
  'node-unlisted': { holds: any('unlisted') },
  'address-shared': { holds: any('address') },
  // The guest with the wrong address has no working service.
  'drill-failed': { holds: any('address') },
  'endpoint-missing': exactly(any('endpoints')),
  'candidate-unknown': { holds: any('targets removed') },
  'privilege-missing': { holds: any('backup-storage targets') },
  'storage-missing': { holds: any('backup-storage targets nas') },
  'backup-job-rare': { holds: any('schedule') },
  'backup-job-missing': { holds: any('schedule') },
  'backup-job-elsewhere': {
    holds: any('schedule backup-storage'),
    persists: ({ troubles }) => troubles.includes('schedule local'),
  },
  'state-unusable': { holds: any('state record disk') },
  inconclusive: { holds: any(`${UNREADABLE} endpoints`) },
  unverified: { holds: any(`${UNREADABLE} nas listing`) },
};

/** These report what has happened, and have no end. Their headlines are judged. */
const HISTORY =
  /^((failover|restart)-(started|done|cancelled|failed|error)|returned|brake|needs-person|flapping)$/;

export function isHistory({ condition }: Item): boolean {
  return HISTORY.test(condition);
}

export function meaningOf({ condition, subject }: Item): Meaning | undefined {
  return condition === 'daily-check' ? FINDINGS[subject?.split(' ')[0] ?? ''] : CONDITIONS[condition];
}

export function isAlarm({ state }: Item): boolean {
  return state === 'present' || state === 'unknown';
}

export function labelOf({ condition, subject }: Item): string {
  return `${condition} ${nameOf(subject)}`.trim();
}

/** The alarms that the owner still believes at that time. */
export function openAlarms(trace: Trace, at = Infinity): Item[] {
  let open: Item[] = [];
  for (const item of notifications(trace).flatMap((told) => (told.at <= at ? itemsOf(told) : [])))
    open = [...open.filter((alarm) => !replaces(item, alarm)), ...(isAlarm(item) ? [item] : [])];
  return open;
}

/** A guest that is up on another node may be reported before its failover has ended, and then only once. */
function itemsOf({ items, text }: Told): Item[] {
  const hasArrived = ({ condition, state }: Item): boolean =>
    condition === 'guest-down' && state === 'resolved' && /up again, on /.test(text);
  return items.map((item) => (hasArrived(item) ? { ...item, condition: 'failover-done' } : item));
}

function replaces(news: Item, alarm: Item): boolean {
  if (labelOf(news) === labelOf(alarm)) return true;
  const isDone = /^(failover|restart)-done$/.test(news.condition);
  const isOfGuest = ({ condition }: Item): boolean =>
    condition === 'guest-down' || condition === 'action-required';
  if (alarm.condition === 'node-down' && news.condition === 'returned') return true;
  if (!isDone && news.state !== 'resolved' && news.state !== 'past') return false;
  if (alarm.condition === 'not-responding') return news.condition === 'run-failed';
  // It is a part of another alarm, and ends with that unless the guests have left the node.
  if (alarm.condition === 'node-down')
    return !isDone && (isOfGuest(news) || news.condition === 'monitoring-impaired');
  if (isOfGuest(alarm) && news.subject === alarm.subject) return isDone || isOfGuest(news);
  // It is about a copy, which a move replaces.
  if (alarm.condition === 'jobs') return news.condition === 'failover-done' && news.subject === alarm.subject;
  // A failover proves that ProxWarden sees the cluster again, and then no guest's health is unknown.
  const isSighted = news.condition === 'failover-done' || news.condition === 'monitoring-impaired';
  return (
    isSighted &&
    (alarm.condition === 'monitoring-impaired' || (isOfGuest(alarm) && alarm.state === 'unknown'))
  );
}
