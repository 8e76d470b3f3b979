/** Describes what is true once an alert has ended. It goes by the alert's key, which is the same in all versions. Pure. */
import { RESOLVED } from '../progress/group-messages.ts';

export interface Resolution {
  readonly title: string;
  readonly text: string;
  readonly next?: string;
}

export interface Present {
  /** The healthy guests, and the online nodes as `cluster/node`. */
  readonly up: ReadonlySet<string>;
  /** The keys of the alerts that remain. */
  readonly open: readonly string[];
}

export function nodeIsBackTitle(node: string): string {
  return `${node} is back online`;
}

export function failbackAdvice(guest: string): string {
  return `to move back to the home node, run \`proxwarden failback ${guest}\``;
}

/** `title`: the alert's stored title. */
export function resolutionOf(key: string, title: string, { up, open }: Present): Resolution {
  const [kind = '', ...rest] = key.split(' ');
  const subject = rest.at(-1) ?? '';
  const node = subject.slice(subject.indexOf('/') + 1);
  const name = subject.includes('/') ? `node ${node}` : subject;
  const resolved = (now: string, text = ''): Resolution => ({ title: `${RESOLVED}${now}`, text });
  // An alert also ends when its guest is stopped manually, or its guest or node is removed from the inventory.
  const otherwise = resolved(`${name} requires no action`);
  const earlier = `no longer applies: ${title}`;
  switch (kind) {
    case 'container':
    case 'stopped-by-hand':
      return up.has(subject) ? resolved(`${name} is up`) : otherwise;
    case 'again':
      return up.has(subject) ? resolved(`${name} is stable`) : otherwise;
    case 'off':
      return up.has(subject)
        ? { ...resolved(nodeIsBackTitle(node)), next: failbackAdvice(`--node ${subject}`) }
        : otherwise;
    case 'distrusted':
      return resolved(`the fence device of ${node} is no longer distrusted`);
    case 'boot':
      return resolved(`no node of cluster ${subject} has to be powered off first`);
    case 'sight':
      return resolved('ProxWarden is working normally');
    case 'paused':
      return resolved('ProxWarden is no longer paused');
    case 'maintenance':
      return resolved(`${name} is out of maintenance${rest.length > 1 ? ' mode' : ''}`);
    case 'inventory':
      return resolved('the inventory is valid');
    case 'ahead':
      return open.some((other) => other.startsWith('ahead '))
        ? resolved('the daily check finds fewer problems', earlier)
        : resolved('the daily check passes', earlier);
    default:
      // A newer version has stored this alert.
      return resolved('an alert has ended', earlier);
  }
}
