/**
 * Finds problems that would prevent currently healthy guests from failing over if their node failed now. These are the
 * only `doctor` findings that trigger a notification. Pure.
 */
import type { Inventory } from '../../../model/inventory/inventory.ts';
import type { State } from '../../../model/state/state.ts';
import type { Consequence } from './predictions/consequence.ts';
import type { Diagnosis } from './diagnose.ts';
import { listed } from '../../../util/text.ts';
import type { DoctorFinding, FindingId } from './facts.ts';
import { addTo, groupBy } from '../../../util/lists.ts';
import { ruleOf, type GateName } from '../../../model/gate-rules.ts';
import type { Verdict } from '../../../model/decision.ts';
import { blockingGate } from '../../../decide/gate.ts';
import { ownNode } from '../../../model/inventory/mutual.ts';

export type EarlyWarning = NonNullable<State['ahead']>['found'][number];

/** A lost dependency, else the first failed gate, or the verdict if no gate has failed. */
type Cause = 'dependency' | GateName | Verdict['kind'];

/** Findings that will end the protection, or have ended it, and that no decision shows yet. */
const EXPIRY_FINDINGS: readonly FindingId[] = [
  'token-expires',
  'tls-expires',
  'fence-silent',
  'fence-reads-off',
  'fence-timer',
  'canary-silent',
  'drill-failed',
  'backup-directory-shared',
  'backup-gap',
  'backup-job-costly',
  'backup-history-short',
  'instance-silent',
  'inventory-differs',
];

/** Creates one entry per problem, however many guests it affects. */
export function earlyWarnings(
  inventory: Pick<Inventory, 'guests' | 'mutual'>,
  { containers: known }: Pick<State, 'containers'>,
  { consequences, findings }: Pick<Diagnosis, 'consequences' | 'findings'>,
): EarlyWarning[] {
  const { guests, mutual } = inventory;
  const own = ownNode(inventory)?.cluster;
  const groups = new Map<Cause, Consequence[]>();
  for (const consequence of consequences) {
    const { event, outcome, container, decision } = consequence;
    // A guest that is down or manually stopped has already been reported.
    if (known[container]?.verdict?.kind !== 'healthy') continue;
    if (event !== 'node-dies' || outcome === 'automatic') continue;
    if (guests[container]?.failover.auto !== true) continue;
    // In a mutual pair, the instance that would fail the guest over warns, and one confirmation is the design.
    if (mutual !== undefined && (consequence.cluster === own || needsOnlyConfirmation(consequence))) continue;
    // A failed drill has a separate warning.
    if (consequence.cause?.kind === 'drill') continue;
    const gate = failedGateOf(consequence);
    const isSkipped =
      gate === undefined
        ? decision.verdict.kind === 'stopped-by-hand'
        : ruleOf(gate).skipsDailyWarning === true;
    if (!isSkipped)
      addTo(groups, consequence.cause?.kind ?? gate?.gate ?? decision.verdict.kind, consequence);
  }
  return [
    ...[...groups].map(([gate, ones]) => ({ key: gate, ...groupText(gate, ones, findings) })),
    ...expiryWarnings(
      findings.filter((found) => mutual === undefined || isForInstance(found, inventory, consequences)),
    ),
  ];
}

function needsOnlyConfirmation({ outcome, decision }: Consequence): boolean {
  return outcome === 'by-hand' && decision.gates.every(({ ok, confirms }) => ok || confirms !== undefined);
}

/** Both instances of a mutual pair have most findings, and only one of them notifies. */
function isForInstance(
  { id, cluster }: DoctorFinding,
  inventory: Pick<Inventory, 'mutual'>,
  consequences: readonly Consequence[],
): boolean {
  const own = ownNode(inventory)?.cluster;
  const isFirst = inventory.mutual?.nodes[0].cluster === own;
  if (id === 'instance-silent' || id === 'drill-failed') return true;
  // An instance without guests has no notes in which the other one could see its inventory.
  if (id === 'inventory-differs') return isFirst || consequences.every((each) => each.cluster !== own);
  // The nodes usually have the same canaries.
  return id === 'canary-silent' ? isFirst : cluster === own;
}

/** The certificates of a cluster expire on the same day, so they share one entry. */
function expiryWarnings(findings: Diagnosis['findings']): EarlyWarning[] {
  const groups = groupBy(
    findings.filter(({ id }) => EXPIRY_FINDINGS.includes(id)),
    ({ id, cluster, name }) => `${id} ${id === 'tls-expires' ? (cluster ?? '') : name}`,
  );
  return [...groups].flatMap(([key, [first, ...others]]) => {
    if (first === undefined) return [];
    const { text, fix, commands } = first;
    const how = [fix ?? [], commands.map((command) => `\`${command}\``).join(', ')].flat().filter(Boolean);
    const names = listed([first, ...others].map(({ name }) => name));
    return [{ key, title: `${names}: ${text}`, text: how.join(' ') }];
  });
}

function failedGateOf({ decision }: Consequence) {
  return blockingGate(decision.gates);
}

function groupText(
  gate: Cause,
  ones: readonly Consequence[],
  findings: Diagnosis['findings'],
): { readonly title: string; readonly text: string } {
  const names = listed(ones.map(({ container }) => container));
  const title = `${names} would not be failed over if ${ones.length > 1 ? 'their nodes' : 'its node'} failed now`;
  const cause = ones[0]?.cause;
  if (cause !== undefined) return { title, text: `${cause.text} → ${cause.fix}` };
  // The cluster can't afford to lose another node, usually because one is already down.
  const down = listed(findings.flatMap(({ id, name }) => (id === 'node-offline' ? [name] : [])));
  // When the last node fails, no node is left to report the failure.
  const noQuorum =
    ones.every(({ stuck }) => stuck?.gate === 'quorum') || (gate === 'inconclusive' && down !== '');
  if (!noQuorum) return { title, text: reasonOf(ones) };
  const unheard = findings.find(({ id }) => id === 'qdevice-unheard');
  if (unheard !== undefined)
    return {
      title,
      text: `on ${unheard.name}, ${unheard.text} → run \`${unheard.commands.join()}\` on that node`,
    };
  const device = findings.find(({ id }) => id === 'qdevice-lost');
  if (device !== undefined)
    return {
      title,
      text: `${device.text} → bring the QDevice back online (\`proxwarden doctor\` shows how)`,
    };
  return down === ''
    ? {
        title,
        text: 'the remaining nodes would have no quorum → add a QDevice (`proxwarden doctor` shows how)',
      }
    : {
        title: `${down} is down: if another node failed, no failover would be possible`,
        text: `the remaining nodes would have no quorum → bring ${down} back online`,
      };
}

function reasonOf(ones: readonly Consequence[]): string {
  const [first] = ones;
  if (first === undefined) return '';
  const gate = failedGateOf(first);
  // Data loss is still avoidable, since there is time for a new backup.
  const flip =
    gate?.gate === 'backup'
      ? `run \`proxwarden backup ${first.container}\`, and check its backup job`
      : (gate?.flip ?? null);
  const more = ones.length > 1 ? ' (`proxwarden doctor` has details for each guest)' : '';
  return `${first.decision.why}${flip === null ? '' : ` → ${flip}`}${more}`;
}
