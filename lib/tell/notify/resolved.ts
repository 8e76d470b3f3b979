/** Describes what is true once an alert has ended. It goes by the alert's key, which is the same in all versions. Pure. */

import { conditionOf, kindOf, type ConditionKind } from '../../model/conditions.ts';
import { listed } from '../../util/text.ts';
import { RESOLVED } from '../progress/group-messages.ts';
import { failbackAdvice, nodeIsBackTitle, type Notice } from './notices.ts';

export interface Resolution extends Pick<Notice, 'follows' | 'joins'> {
  readonly title: string;
  readonly text: string;
  readonly next?: string;
}

export interface Present {
  /** The healthy guests, and the online nodes as `cluster/node`. */
  readonly up: ReadonlySet<string>;
  /** The guests that are not healthy, although nobody has stopped them. */
  readonly down: readonly string[];
  /** When each guest was last failed over or back. */
  readonly movedAt: ReadonlyMap<string, number>;
  /** A node has just returned from a failover, which was reported. */
  readonly hasNodeReturned: boolean;
  readonly hasOfflineNode?: boolean | undefined;
  /** The other instance of a mutual pair may have warnings that this one does not know. */
  readonly hasPeer?: boolean | undefined;
  /** The keys of the alerts that remain. */
  readonly open: readonly string[];
}

/** Null: the end of the alert is no news. */
export function resolutionOf(
  { key, title, toldAt }: { readonly key: string; readonly title: string; readonly toldAt: number },
  present: Present,
): Resolution | null {
  const { up, down } = present;
  const { kind = '', name: subject = '' } = conditionOf(key) ?? {};
  // Good news that is not about one guest must not read as an all-clear.
  const resolved = (now: string, text = ''): Resolution =>
    down.length === 0 || (up.has(subject) && !subject.includes('/'))
      ? { title: `${RESOLVED}${now}`, text }
      : { title: now, text: [text, `not healthy: ${listed(down)}`].filter(Boolean).join('; ') };
  const ended: EndedAlert = { kind, subject, title, toldAt, resolved };
  const specific = guestOrNodeResolution(ended, present);
  return specific === undefined ? generalResolution(ended, present) : specific;
}

interface EndedAlert {
  readonly kind: string;
  readonly subject: string;
  readonly title: string;
  readonly toldAt: number;
  /** Words what is true now. */
  readonly resolved: (now: string, text?: string) => Resolution;
}

/** Undefined: the alert is not about one guest or node. */
function guestOrNodeResolution(
  { kind, subject, toldAt, resolved }: EndedAlert,
  present: Present,
): Resolution | null | undefined {
  const { up, movedAt } = present;
  const node = subject.slice(subject.indexOf('/') + 1);
  const name = subject.includes('/') ? `node ${node}` : subject;
  // An alert also ends when its guest is stopped manually, or its guest or node is removed from the inventory.
  const otherwise = resolved(`${name} requires no action`);
  switch (kind) {
    case 'container':
    case 'stopped-by-hand':
    case 'down':
      if (!up.has(subject)) return otherwise;
      return {
        ...resolved(`${name} is up`, 'The checks pass.'),
        ...((movedAt.get(subject) ?? 0) > toldAt ? { follows: 'failover' } : { joins: 'recovery' }),
      };
    case 'jobs':
      return { ...resolved(`${name} needs no job update`), follows: 'needs-person' };
    case 'again':
      return up.has(subject) ? resolved(`${name} is stable`) : otherwise;
    case 'maintenance':
    case 'maintenance mode':
      return resolved(`${name} is out of ${kind}`);
    case 'off':
      return up.has(subject)
        ? { ...resolved(nodeIsBackTitle(node)), next: failbackAdvice(`--node ${subject}`), joins: 'return' }
        : otherwise;
    case 'distrusted':
      return resolved(`the fence device of ${node} is no longer distrusted`);
    case 'unarmed':
      // The alert also ends when the node fails, or all watchdogs are disarmed.
      return up.has(subject) && !hasOpen(present, 'disarmed')
        ? resolved(`the watchdog of ${node} requires no action`)
        : null;
    case 'reset':
      return up.has(subject) ? { ...resolved(nodeIsBackTitle(node)), joins: 'return' } : null;
    case 'boot-hold':
      return resolved(`the boot hold of ${node} has ended`);
    default:
      return undefined;
  }
}

/** The end of an alert about a cluster, or about ProxWarden itself. */
function generalResolution(
  { kind, subject, title, toldAt, resolved }: EndedAlert,
  present: Present,
): Resolution {
  const { hasNodeReturned, hasPeer } = present;
  const earlier = `no longer applies: ${title}`;
  const mayHaveWarnings = hasOpen(present, 'ahead') || hasPeer === true;
  // A title that names no guest or node would also seem to end the warnings of the daily check.
  const general = (now: string, text = ''): Resolution => ({
    ...resolved(now, text),
    ...(mayHaveWarnings ? { title: now } : {}),
  });
  switch (kind) {
    case 'space':
      return general('a storage has enough free space again', earlier);
    case 'disarmed':
      return general(`the watchdogs of ${subject} are no longer disarmed`);
    case 'no-spare-vote':
      return general(`a reboot no longer resets the other nodes of ${subject}`);
    case 'slow-polls':
      return general(`the poll interval of ${subject} requires no action`);
    case 'split':
      return general(
        `cluster ${subject} is no longer split`,
        'Check the changes that were made during the split.',
      );
    case 'boot order':
      return resolved(`no node of cluster ${subject} has to be powered off first`);
    case 'sight':
      return monitoringResumed(toldAt, present, resolved('ProxWarden is working normally'));
    case 'paused':
      return general('ProxWarden is no longer paused');
    case 'inventory':
      return general('the inventory is valid');
    case 'replaced':
      return general(`the inventory matches the nodes of ${subject}`);
    case 'service':
      return general(`ProxWarden on ${subject} requires no action`);
    case 'run':
      return general(`ProxWarden is working again on ${subject}`);
    case 'sync':
      return general(`the inventory sync on ${subject} requires no action`);
    case 'ahead':
      return {
        ...(mayHaveWarnings
          ? { title: 'the daily check finds fewer problems', text: earlier }
          : resolved('the daily check passes', earlier)),
        ...(hasNodeReturned ? { follows: 'failover' } : {}),
      };
    default:
      // A newer version has stored this alert.
      return resolved('an alert has ended', earlier);
  }
}

function monitoringResumed(toldAt: number, present: Present, allClear: Resolution): Resolution {
  const { movedAt, hasNodeReturned, hasOfflineNode = false } = present;
  const monitoring = {
    title: 'ProxWarden is monitoring again',
    text: 'to see whether all guests are protected, run `proxwarden audit`',
  };
  // The last of two nodes has regained quorum for a failover, and the other one is still down.
  if ((hasOfflineNode || !hasNodeReturned) && [...movedAt.values()].some((at) => at > toldAt))
    return { ...monitoring, follows: 'failover' };
  return {
    ...(hasOpen(present, 'ahead') ? monitoring : allClear),
    joins: 'recovery',
  };
}

function hasOpen({ open }: Present, kind: ConditionKind): boolean {
  return open.some((key) => kindOf(key) === kind);
}
