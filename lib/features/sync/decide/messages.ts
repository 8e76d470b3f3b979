/** Decides what a sync reports, and when. Pure. */

import { protectionChanges } from '../../../inventory/changes.ts';
import { shortCommit, type SyncMessage, type SyncRecord } from '../../../model/inventory/checkout.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import { listed, plainText } from '../../../util/text.ts';
import { HOUR_MS } from '../../../util/units.ts';

const MAX_MESSAGES = 20;
const MAX_NAMES = 30;

const PROBLEMS = {
  refusal: { delayMs: 0, title: 'an inventory change was not applied', over: 'the inventory is up to date' },
  // The forge may be a guest that is just being recovered.
  outage: {
    delayMs: HOUR_MS,
    title: "the inventory's repository is unreachable",
    over: "the inventory's repository is reachable",
  },
};

export interface ProtectionChange {
  readonly gained: readonly string[];
  readonly lost: readonly string[];
  readonly text: string;
}

/** `before` null: the inventory was invalid. */
export function compareProtection(before: Inventory | null, after: Inventory): ProtectionChange {
  if (before === null) return { gained: [], lost: [], text: 'It replaces an invalid inventory.' };
  const changes = protectionChanges({ inventory: before, programs: {} }, { inventory: after, programs: {} });
  const isProtected = (name: string): boolean =>
    [before, after].some(({ guests }) => guests[name]?.mode === 'protect');
  const gained = changes.filter(({ kind, subject }) => kind === 'gains' && isProtected(subject));
  const lost = changes.filter(({ kind, subject }) => kind === 'loses' && isProtected(subject));
  const sentence = (label: string, group: typeof changes): string[] => {
    const names = group.map(({ subject, short }) =>
      short === undefined ? subject : `${subject} (${short})`,
    );
    return names.length === 0 ? [] : [`${label}: ${listed(names, MAX_NAMES)}.`];
  };
  return {
    gained: gained.map(({ subject }) => subject),
    lost: lost.map(({ subject }) => subject),
    text: [
      ...sentence('Lost protection', lost),
      ...sentence('Gained protection', gained),
      ...(lost.length + gained.length === 0 ? ['No guest gained or lost protection.'] : []),
      ...sentence(
        'Changed',
        changes.filter((change) => !gained.includes(change) && !lost.includes(change)),
      ),
    ].join(' '),
  };
}

export function appliedMessage(commit: string, { lost, text }: ProtectionChange, at: number): SyncMessage {
  return {
    at,
    event: commit,
    isWarning: lost.length > 0,
    title: `inventory commit ${shortCommit(commit)} was applied`,
    text,
  };
}

export function withMessage(record: SyncRecord, message: SyncMessage): SyncRecord {
  return { ...record, messages: [...record.messages, message].slice(-MAX_MESSAGES) };
}

/** Records a problem, and reports it once for each `key`. */
export function withProblem(
  record: SyncRecord,
  kind: keyof typeof PROBLEMS,
  { key, text: full, next }: Pick<SyncMessage, 'text' | 'next'> & { readonly key: string },
): SyncRecord {
  const { delayMs, title } = PROBLEMS[kind];
  const at = record.ranAt;
  const known = record[kind]?.key === key ? record[kind] : null;
  const since = Math.min(known?.since ?? at, at);
  const wasReported = known?.isReported === true;
  const isReported = wasReported || at - since >= delayMs;
  const text = plainText(full, 600);
  const updated = { ...record, [kind]: { key, since, isReported, text } };
  if (isReported === wasReported) return updated;
  return withMessage(updated, {
    at,
    event: eventOf({ key, since }),
    isWarning: true,
    title,
    text: `${text}. The current inventory stays in use.`,
    next,
  });
}

/** Nodes notice a problem in the same minute, and it may return later. */
function eventOf({ key, since }: { readonly key: string; readonly since: number }): string {
  return `${key} ${Math.floor(since / HOUR_MS)}`;
}

export function withoutProblem(record: SyncRecord, kind: keyof typeof PROBLEMS): SyncRecord {
  const updated = { ...record, [kind]: null };
  return record[kind]?.isReported === true
    ? withMessage(updated, {
        at: record.ranAt,
        event: `resolved ${eventOf(record[kind])}`,
        isWarning: false,
        title: `Resolved: ${PROBLEMS[kind].over}`,
        text: '',
      })
    : updated;
}
