/** Reads the truth from the lab, and from the owner's own commands. It reads nothing that ProxWarden has stored. */

import { sentinelName } from '../../../../lib/model/cluster/sentinel.ts';
import { HOUR_MS } from '../../../../lib/util/units.ts';
import type { Home } from '../default-setup/home.ts';
import type { ServingCopy, Truth } from './trace.ts';

/** As in the inventory of `init`. */
const MAX_AGE_MS = 26 * HOUR_MS;

/** `known`: the troubles that the lab does not show. */
export function truthOf(
  { stage: { lab, clock }, silence, names, nodes: all, setup }: Home,
  known: readonly string[],
): Truth {
  const troubles = [...known];
  const add = (subject: string, kinds: Readonly<Record<string, boolean>>): void => {
    for (const [kind, holds] of Object.entries(kinds)) if (holds) troubles.push(`${kind} ${subject}`);
  };
  const nodes = lab.nodeStatus();
  for (const { name, power, network, api, hung, quorate } of nodes)
    add(name, { off: power === 'off', cut: network === 'cut', silent: !api || hung, 'no-quorum': !quorate });
  for (const node of all)
    if (!nodes.some(({ name }) => name === node)) add(node, { off: true, removed: true });
  if (!nodes.some(({ quorate }) => quorate)) troubles.push('quorum-lost');
  if (lab.isHaDisarmed) troubles.push('disarmed');
  for (const node of withoutSentinel(lab))
    if (!known.includes(`sentinel ${node}`)) troubles.push(`sentinel ${node}`);
  const copies: Record<string, ServingCopy> = {};
  for (const name of names) {
    const copy = silence.serving(name);
    const backups = lab.storages.archives.filter(
      ({ vmid, node }) => vmid === copy?.vmid && node !== copy.node,
    );
    const backupAt = backups.findLast(({ unfinished }) => !unfinished)?.at;
    if (copy !== undefined) copies[name] = { node: copy.node, vmid: copy.vmid, backupAt };
    add(name, {
      down:
        (copy === undefined || troubles.includes(`cut ${copy.node}`)) && !known.includes(`stopped ${name}`),
      'old-backup': copy !== undefined && backups.every(({ at }) => clock.now() - at > MAX_AGE_MS),
    });
  }
  if (setup.hasNoNas === true) troubles.push(...uncopied(lab).map((name) => `uncopied ${name}?`));
  return { at: clock.now(), troubles, copies };
}

/** The running guests whose newest backup, if any, is only on their own node. */
function uncopied(lab: Home['stage']['lab']): string[] {
  return lab.status().containers.flatMap(({ vmid, node, hostname, state }) => {
    const backups = lab.storages.archives.filter((one) => one.vmid === vmid && !one.unfinished);
    const newestAt = Math.max(...backups.map(({ at }) => at));
    const isCopied = backups.some((one) => one.at === newestAt && one.node !== node);
    return state === 'running' && !isCopied ? hostname : [];
  });
}

/** A reinstalled node has lost its sentinel with its configs. */
function withoutSentinel(lab: Home['stage']['lab']): string[] {
  const { nodes, containers } = lab.status();
  const lacking = nodes.filter(
    ({ name }) => !containers.some(({ hostname }) => hostname === sentinelName(name)),
  );
  return lacking.length === nodes.length ? [] : lacking.map(({ name }) => name);
}

const SUSPENSIONS = [
  { trouble: 'paused', begin: /^proxwarden pause/, end: /^proxwarden unpause/ },
  { trouble: 'maintenance', begin: /^proxwarden maintenance (?!end)/, end: /^proxwarden maintenance end/ },
];

/** The pauses and maintenance that the owner has ordered. */
export class Suspensions {
  readonly #ends = new Map<string, number>();

  notice(command: string, now: number): void {
    const hours = Number(/--for (\d+)h/.exec(command)?.[1] ?? Infinity);
    for (const { trouble, begin, end } of SUSPENSIONS)
      if (begin.test(command)) this.#ends.set(trouble, now + hours * HOUR_MS);
      else if (end.test(command)) this.#ends.delete(trouble);
  }

  at(now: number): string[] {
    return [...this.#ends].flatMap(([trouble, end]) => (now < end ? [trouble] : []));
  }
}
