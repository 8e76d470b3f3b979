/**
 * Finds problems that would keep containers from being failed over if their node died now, though all is well today. Of
 * everything that `doctor` finds, people are told of these without asking. Pure.
 */
import type { Inventory } from '../../../model/inventory/inventory.ts';
import type { State } from '../../../model/state/state.ts';
import type { Consequence } from './consequences.ts';
import type { Diagnosis } from './diagnose.ts';
import { listed } from '../../../util/text.ts';
import type { FindingId } from './facts.ts';
import { addTo, groupBy } from '../../../util/lists.ts';
import { ruleOf, type GateName } from '../../../model/gate-rules.ts';
import type { Verdict } from '../../../model/decision.ts';
import { blockingGate } from '../../../decide/gate.ts';

export type EarlyWarning = NonNullable<State['ahead']>['found'][number];

/** A lost dependency, else the first failed gate, or the verdict if no gate has failed. */
type Cause = 'dependency' | GateName | Verdict['kind'];

/** Findings that will end the protection, or have ended it, and that no decision shows yet. */
const EXPIRY_FINDINGS: readonly FindingId[] = [
  'token-expires',
  'tls-expires',
  'fence-silent',
  'fence-reads-off',
  'canary-silent',
  'drill-failed',
  'backup-directory-shared',
];

/** Makes one entry for each problem, however many containers it concerns. */
export function earlyWarnings(
  { guests }: Pick<Inventory, 'guests'>,
  { containers: known }: Pick<State, 'containers'>,
  { consequences, findings }: Pick<Diagnosis, 'consequences' | 'findings'>,
): EarlyWarning[] {
  const groups = new Map<Cause, Consequence[]>();
  for (const consequence of consequences) {
    const { event, outcome, container, decision } = consequence;
    // If a container is down, or stopped by hand, people are told of that already.
    if (known[container]?.verdict?.kind !== 'healthy') continue;
    if (event !== 'node-dies' || outcome === 'automatic') continue;
    if (guests[container]?.failover.auto !== true) continue;
    // A failed drill has a warning of its own.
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
    ...expiryWarnings(findings),
  ];
}

/** The certificates of a cluster end on one day, so they make one entry. */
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
  const title = `${names} would not be failed over if ${ones.length > 1 ? 'their nodes' : 'its node'} died now`;
  const cause = ones[0]?.cause;
  if (cause !== undefined) return { title, text: `${cause.text} → ${cause.fix}` };
  // The cluster could not do without one node more, usually since another one is down already.
  const down = listed(findings.flatMap(({ id, name }) => (id === 'node-offline' ? [name] : [])));
  // When the last node dies, nothing is left that could report it.
  const noQuorum =
    ones.every(({ stuck }) => stuck?.gate === 'quorum') || (gate === 'inconclusive' && down !== '');
  if (!noQuorum) return { title, text: reasonOf(ones) };
  const unheard = findings.find(({ id }) => id === 'qdevice-unheard');
  if (unheard !== undefined)
    return { title, text: `on ${unheard.name}, ${unheard.text} → \`${unheard.commands.join()}\` there` };
  const device = findings.find(({ id }) => id === 'qdevice-lost');
  if (device !== undefined)
    return { title, text: `${device.text} → bring it back (\`proxwarden doctor\` shows how)` };
  return down === ''
    ? { title, text: 'the rest would have no quorum → add a third vote (`proxwarden doctor` shows how)' }
    : {
        title: `${down} is down: if one more node died, nothing could be failed over`,
        text: `the rest would have no quorum → bring ${down} back`,
      };
}

function reasonOf(ones: readonly Consequence[]): string {
  const [first] = ones;
  if (first === undefined) return '';
  const gate = failedGateOf(first);
  // Today nothing has to be lost, since there is time for a new backup.
  const flip =
    gate?.gate === 'backup'
      ? `\`proxwarden backup ${first.container}\`, and see why no job makes them`
      : (gate?.flip ?? null);
  const more = ones.length > 1 ? ' (`proxwarden doctor` says it of each)' : '';
  return `${first.decision.why}${flip === null ? '' : ` → ${flip}`}${more}`;
}
