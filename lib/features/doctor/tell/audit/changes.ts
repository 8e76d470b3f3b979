/** Compares two audits, before and after a change of the inventory. Pure. */

import { plainText } from '../../../../util/text.ts';
import type { DoctorFinding } from '../../decide/facts.ts';
import { OUTCOME_RANK, type AuditedGuest, type NodeAudit } from './model.ts';
import { OUTCOME_TEXT } from './phrases.ts';

export interface AuditChange {
  readonly container: string;
  readonly cluster: string | null;
  /** Null: the entry selects no guest. */
  readonly node: string | null;
  readonly kind: 'worse' | 'better' | 'new';
  /** The change in one sentence. */
  readonly text: string;
}

interface Placed extends AuditedGuest {
  readonly cluster: string;
  readonly node: string;
}

interface Audited {
  readonly nodes: readonly NodeAudit[];
  readonly findings: readonly DoctorFinding[];
}

/** With these findings, a guest's entry selects no guest or the wrong one, or contradicts its copies. */
const UNPROTECTED: ReadonlySet<DoctorFinding['id']> = new Set([
  'container-missing',
  'check-other-guest',
  'drift',
]);

/** The changes, the worst first. `after`: the audit with the change. */
export function auditChanges(before: Audited, after: Audited): AuditChange[] {
  const [old, now] = [placed(before.nodes), placed(after.nodes)];
  const known = unprotectedIn(before);
  const unprotected = [...unprotectedIn(after)]
    .filter(([container]) => !known.has(container))
    .map(([container, { cluster, text }]): AuditChange => ({
      container,
      cluster,
      node: old.get(container)?.node ?? null,
      kind: 'worse',
      text: `with this change, ${container} would not be protected: ${text}`,
    }));
  const changes = [...now.values()].flatMap((current): AuditChange[] => {
    const { container, outcome, cluster, node } = current;
    const was = old.get(container);
    if (was?.outcome === outcome) return [];
    const isWorse = was !== undefined && OUTCOME_RANK[outcome] < OUTCOME_RANK[was.outcome];
    const outcomeText =
      isWorse && outcome === 'stays-down' ? 'would no longer recover' : OUTCOME_TEXT[outcome];
    return [
      {
        container,
        cluster,
        node,
        kind: was === undefined ? 'new' : isWorse ? 'worse' : 'better',
        text: `with this change, ${container} ${outcomeText} if ${node} failed${reasonOf(current)}`,
      },
    ];
  });
  const gone = [...old.values()]
    .filter(({ container, outcome }) => !now.has(container) && outcome !== 'stays-down')
    .map(({ container, cluster, node }): AuditChange => ({
      container,
      cluster,
      node,
      kind: 'worse',
      text: `with this change, ${container} would no longer recover if ${node} failed: it is no longer protected`,
    }));
  const order: readonly AuditChange['kind'][] = ['worse', 'new', 'better'];
  const others = [...gone, ...changes].filter(({ container }) =>
    unprotected.every((each) => each.container !== container),
  );
  return [...unprotected, ...others].toSorted((a, b) => order.indexOf(a.kind) - order.indexOf(b.kind));
}

function unprotectedIn({ findings }: Audited): ReadonlyMap<string, DoctorFinding> {
  return new Map(findings.filter(({ id }) => UNPROTECTED.has(id)).map((found) => [found.name, found]));
}

function placed(audit: readonly NodeAudit[]): ReadonlyMap<string, Placed> {
  return new Map(
    audit.flatMap(({ cluster, node, containers }) =>
      containers.map((guest) => [guest.container, { ...guest, cluster, node }] as const),
    ),
  );
}

function reasonOf({ why, remedy }: AuditedGuest): string {
  return `${why === null ? '' : `: ${why}`}${remedy === null ? '' : ` → ${remedy}`}`;
}

const NO_CHANGE_TEXT = 'This change does not affect which guests would recover from a node failure.';
/** A comment on GitHub has a limited length. */
const MAX_CHANGES = 100;

/** A line for each change. */
export function auditChangesText(changes: readonly AuditChange[]): string[] {
  return changes.length === 0 ? [NO_CHANGE_TEXT] : changes.map(({ text }) => text);
}

/** The changes for a pull request. No text of the inventory can become markup, a link or a mention. */
export function auditChangesMarkdown(changes: readonly AuditChange[]): string {
  const icon = { worse: '🔴', new: '🔵', better: '🟢' } as const;
  const more = changes.length - MAX_CHANGES;
  return [
    '### If a node fails',
    '',
    ...(changes.length === 0 ? [NO_CHANGE_TEXT] : []),
    ...changes
      .slice(0, MAX_CHANGES)
      .map(({ kind, text }) => `- ${icon[kind]} \`${plainText(text, 500).replaceAll('`', "'")}\``),
    ...(more > 0 ? [`- and ${more} more: \`proxwarden audit --with\` lists them all`] : []),
  ].join('\n');
}
