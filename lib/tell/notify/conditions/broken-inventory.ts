/** Builds the alerts about a host's inventory. If it is invalid, they go to the targets of the last valid one. Pure. */

import { createHash } from 'node:crypto';
import { conditionOf, kindOf } from '../../../model/conditions.ts';
import { isSyncOverdue } from '../../../model/inventory/checkout.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import type { State } from '../../../model/state/state.ts';
import { proxwarden } from '../../../model/steps/actions.ts';
import { onNode, toRun } from '../../../model/steps/steps.ts';
import { advice } from '../../../util/advice.ts';
import { groupBy } from '../../../util/lists.ts';
import { DAY_MS, formatAgo, MINUTE_MS } from '../../../util/units.ts';
import type { Alert } from '../facts/notices.ts';

/** After a boot, the first poll precedes the first sync. */
const SYNC_DELAY_MS = 5 * MINUTE_MS;
/** The alerts of a host that has not run for this long are ignored. */
const HOST_STALE_MS = 15 * MINUTE_MS;
const MAX_NAMES = 5;
const DIGEST_LENGTH = 12;
/** The start of the fingerprint of a missing inventory. */
const WITHDRAWN = 'withdrawn ';

/** An alert with the errors and what is still protected; none if the files are valid. `host`: where the files are. */
export function inventoryAlerts(
  { standIn, guests }: Pick<Inventory, 'standIn' | 'guests'>,
  host: string,
): Alert[] {
  if (standIn === undefined) return [];
  return [
    inventoryAlert(host, {
      text: [standIn.why, ...protectionSummary({ standIn, guests })].join('. '),
      next: advice`${toRun(proxwarden('validate'))} to list all errors`,
      fingerprint: standIn.fingerprint,
      // The guests of the last valid inventory are still monitored.
      isHarmless: Object.keys(guests).length > 0,
    }),
  ];
}

/** Sentences that list which guests are still protected while the inventory is invalid, and which are not. */
export function protectionSummary({ standIn, guests }: Pick<Inventory, 'standIn' | 'guests'>): string[] {
  if (standIn === undefined) return [];
  const protectedOnes = Object.values(guests).filter(({ mode }) => mode === 'protect');
  const stillProtected = protectedOnes
    .filter(({ name }) => !Object.hasOwn(standIn.held, name))
    .map(({ name }) => name);
  const held = groupBy(Object.entries(standIn.held), ([, why]) => why);
  return [
    stillProtected.length === 0
      ? 'No guest is protected until the inventory is fixed'
      : `Still protected: ${listed(stillProtected)}`,
    ...[...held].map(([why, all]) => `Monitored only: ${listed(all.map(([name]) => name))} (${why})`),
  ];
}

/** `why`: what happened to the inventory directory. */
export function withdrawnAlert(host: string, why: string): Alert {
  return inventoryAlert(host, {
    about: { kind: 'inventory-missing' },
    text: `${why}. No guest is monitored or protected until the inventory is restored`,
    next: advice`restore the inventory; if you removed it on purpose, run ${proxwarden('uninstall')} to stop the scheduled runs`,
    fingerprint: `${WITHDRAWN}${digestOf(why)}`,
  });
}

/** `sync` reports its other problems itself. */
export function stoppedSyncAlerts({ checkout }: Inventory, host: string, now: number): Alert[] {
  if (checkout?.record.isScheduled !== true || !isSyncOverdue(checkout.record, now)) return [];
  return [
    {
      key: `sync ${host}`,
      container: null,
      text: `the last sync was ${formatAgo(checkout.record.ranAt, now)}, so merged changes are not applied`,
      next: advice`run ${onNode(host, proxwarden('install', [], { sync: true }))} to restart the sync, or ${proxwarden('install', [], { 'sync=false': true })} to remove it`,
      delayMs: SYNC_DELAY_MS,
      reminderMs: DAY_MS,
    },
  ];
}

/** The key is `inventory HOST DIGEST`, because hosts that share the state each have their own inventory files. */
function inventoryAlert(
  host: string,
  content: Pick<Alert, 'about' | 'text' | 'next' | 'fingerprint' | 'isHarmless'>,
): Alert {
  return { key: `inventory ${host} ${digestOf(content.text)}`, container: null, ...content };
}

export function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, DIGEST_LENGTH);
}

/**
 * Merges the inventory alerts of several ProxWarden hosts, each with its own files. Only a host itself can resolve an
 * alert about its files, so other hosts' alerts are kept unchanged (`others`). The same error is reported once,
 * whichever host finds it, and even if this host has been renamed since. Pure.
 */
export function mergeAcrossHosts(
  { needs, runners }: Pick<State, 'needs' | 'runners'>,
  found: readonly Alert[],
  { host, now }: { readonly host: string; readonly now: number },
): { readonly needs: Alert[]; readonly known: State['needs']; readonly others: State['needs'] } {
  const mine = found.find(({ key }) => kindOf(key) === 'inventory');
  const [sameError = ''] =
    Object.entries(needs).find(([key, need]) => mine !== undefined && isSameError(mine, { ...need, key })) ??
    [];
  const reportedKey = conditionOf(sameError)?.key;
  const known: State['needs'] = {};
  const others: State['needs'] = {};
  for (const [key, need] of Object.entries(needs)) {
    const { kind, name: whose = '' } = conditionOf(key) ?? {};
    const polledAt = runners[whose];
    if ((kind !== 'inventory' && kind !== 'sync') || key === reportedKey) known[key] = need;
    else if (whose !== host && polledAt !== undefined && now - polledAt < HOST_STALE_MS) others[key] = need;
    // If a new error replaced this one, the alert is not resolved. The new error is reported separately.
    else if (mine === undefined || kind === 'sync') known[key] = need;
  }
  return {
    needs: found.map((need) =>
      reportedKey !== undefined && need === mine ? { ...need, key: reportedKey } : need,
    ),
    known,
    others,
  };
}

function isSameError(
  found: Alert,
  stored: Pick<State['needs'][string], 'title' | 'fingerprint'> & { readonly key: string },
): boolean {
  if (found.fingerprint !== undefined && found.fingerprint === stored.fingerprint) return true;
  if (kindOf(stored.key) !== 'inventory') return false;
  if (found.key.slice(-DIGEST_LENGTH) === stored.key.slice(-DIGEST_LENGTH)) return true;
  // Versions without `fingerprint` stored only a digest of their own wording, so this host's open alert is taken to be
  // about the same error. They wrote this title. Never reword it.
  const wasWithdrawn = stored.title === 'the inventory is gone';
  return (
    stored.fingerprint === undefined &&
    conditionOf(found.key)?.name === conditionOf(stored.key)?.name &&
    wasWithdrawn === found.fingerprint?.startsWith(WITHDRAWN)
  );
}

function listed(names: readonly string[]): string {
  const more = names.length - MAX_NAMES;
  return `${names.slice(0, MAX_NAMES).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
