/** Decides what a sync reports, and when. Pure. */

import { protectionChanges, type InventoryChange } from '../../../inventory/changes.ts';
import { unreadFileWarning } from '../../../inventory/read/unread-files.ts';
import { shortCommit, type SyncMessage, type SyncRecord } from '../../../model/inventory/checkout.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import { ProxwardenError, type ExitCode } from '../../../util/errors.ts';
import { groupBy } from '../../../util/lists.ts';
import { listed, plainText } from '../../../util/text.ts';
import { DAY_MS, HOUR_MS } from '../../../util/units.ts';

const MAX_MESSAGES = 20;
const MAX_NAMES = 30;
const MAX_DETAILS = 3;

const PROBLEMS = {
  refusal: { delayMs: 0, title: 'an inventory change was not applied', over: 'the inventory is up to date' },
  // The forge may be a guest that is just being recovered.
  outage: {
    delayMs: HOUR_MS,
    title: 'the inventory cannot be fetched',
    over: 'the repository is reachable',
  },
  exposure: {
    delayMs: 0,
    title: 'a git credential is exposed',
    over: 'no git credential is exposed',
  },
};

/** An error whose `key` tells its cause from others, so that each is reported with its own advice. */
export class SyncError extends ProxwardenError {
  readonly key: string;
  constructor(key: string, exitCode: ExitCode, message: string, hint: string) {
    super(message, { exitCode, hint });
    this.key = key;
  }
}

export interface ProtectionChange {
  readonly gained: readonly string[];
  readonly lost: readonly string[];
  readonly text: string;
  /** `none`: nothing that ProxWarden reads has changed. */
  readonly level: 'none' | 'info' | 'warning';
}

/** Other files that a commit changes, relative to the inventory directory. */
export interface ChangedFiles {
  /** Programs and certificates. */
  readonly used: readonly string[];
  readonly unread: readonly string[];
}

/** `before` null: the inventory was invalid. */
export function compareProtection(
  before: Inventory | null,
  after: Inventory,
  files: ChangedFiles,
): ProtectionChange {
  if (before === null)
    return { gained: [], lost: [], text: 'It replaces an invalid inventory.', level: 'info' };
  const changes = protectionChanges({ inventory: before, programs: {} }, { inventory: after, programs: {} });
  const isProtected = (name: string): boolean =>
    [before, after].some(({ guests }) => guests[name]?.mode === 'protect');
  const gained = changes.filter(({ kind, subject }) => kind === 'gains' && isProtected(subject));
  const lost = changes.filter(({ kind, subject }) => kind === 'loses' && isProtected(subject));
  const risks = changes.filter(({ subject }) => subject in after.guests || !(subject in before.guests));
  const warnings = [
    ...sentence('Lost protection', lost.map(levelText)),
    ...grouped(risks, (change) => change.risks.join('; ')).flatMap(([names, text]) =>
      text === '' ? [] : `Review ${names}: ${text}.`,
    ),
    ...files.unread.slice(0, MAX_DETAILS).map((path) => `${unreadFileWarning(path)}.`),
  ];
  const others = changes.filter((change) => !gained.includes(change) && !lost.includes(change));
  // The address of one target must not reach the others.
  const changed = grouped(others, ({ kind, details }) =>
    kind === 'everything' ? '' : listed(details, MAX_DETAILS),
  );
  const all = [
    ...warnings,
    ...sentence('Gained protection', gained.map(levelText)),
    ...sentence('Changed', [
      ...changed.map(([names, text]) => (text === '' ? names : `${names} (${text})`)),
      ...files.used,
    ]),
  ];
  return {
    gained: gained.map(({ subject }) => subject),
    lost: lost.map(({ subject }) => subject),
    text: plainText(all.join(' '), 2_000) || 'Nothing that ProxWarden reads has changed.',
    level: warnings.length > 0 ? 'warning' : all.length > 0 ? 'info' : 'none',
  };
}

function sentence(label: string, items: readonly string[]): string[] {
  return items.length === 0 ? [] : [`${label}: ${listed(items, MAX_NAMES)}.`];
}

function levelText({ subject, short }: InventoryChange): string {
  return short === undefined ? subject : `${subject} (${short})`;
}

/** Each text once, with its subjects. A changed default is the same change for all guests. */
function grouped(
  changes: readonly InventoryChange[],
  textOf: (change: InventoryChange) => string,
): [string, string][] {
  return [...groupBy(changes, textOf)].map(([text, group]) => [
    listed(group.map(({ subject }) => subject)),
    text,
  ]);
}

/** The message about the switch from one record's commit to the next, by `sync` or by the owner's own git command. */
export function switchMessage(before: SyncRecord, after: SyncRecord): SyncMessage | null {
  const { applying } = before;
  if (applying?.commit === after.commit) return applying.isSilent === true ? null : applying.message;
  const lost = (before.protected ?? []).filter((name) => after.protected?.includes(name) === false);
  const [text] = before.commit === after.commit ? [] : sentence('Lost protection', lost);
  return text === undefined
    ? null
    : appliedMessage(after.commit, { text, lost, level: 'warning' }, after.ranAt);
}

export function appliedMessage(
  commit: string,
  { level, text, lost }: Pick<ProtectionChange, 'level' | 'text' | 'lost'>,
  at: number,
): SyncMessage {
  const loss = `${listed(lost)} ${lost.length === 1 ? 'is' : 'are'} no longer protected`;
  return {
    at,
    event: commit,
    isWarning: level === 'warning',
    title: `${lost.length === 0 ? '' : `${loss}: `}inventory commit ${shortCommit(commit)} was applied`,
    text,
    ...(level === 'warning' ? { next: 'nothing to do if you meant that; otherwise revert the commit' } : {}),
  };
}

export function withMessage(record: SyncRecord, message: SyncMessage): SyncRecord {
  return { ...record, messages: [...record.messages, message].slice(-MAX_MESSAGES) };
}

/** Records a problem, and reports it for each `key`, and then daily. */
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
  const remindedDay = Math.floor((at - since) / DAY_MS);
  const updated = { ...record, [kind]: { key, since, isReported, remindedDay, text } };
  if (isReported === wasReported && remindedDay === (known?.remindedDay ?? 0)) return updated;
  return withMessage(updated, {
    at,
    event: `${eventOf({ key, since })} ${remindedDay}`,
    isWarning: true,
    title,
    text: kind === 'exposure' ? `${text}.` : `${text}. The current inventory stays in use.`,
    next,
  });
}

/** Nodes notice a problem in the same minute, and it may return later. */
function eventOf({ key, since }: { readonly key: string; readonly since: number }): string {
  return `${key} ${Math.floor(since / HOUR_MS)}`;
}

export function withoutProblem(record: SyncRecord, kind: keyof typeof PROBLEMS): SyncRecord {
  if (record[kind] == null) return record;
  const updated = { ...record, [kind]: null };
  return record[kind].isReported
    ? withMessage(updated, {
        at: record.ranAt,
        event: `resolved ${eventOf(record[kind])}`,
        isWarning: false,
        title: `Resolved: ${PROBLEMS[kind].over}`,
        text: '',
      })
    : updated;
}
