/**
 * Finds problems that would prevent currently healthy guests from failing over if their node failed now. These are the
 * only `doctor` findings that trigger a notification. Pure.
 */

import { blockingGate, fail, plainEvidence } from '../../../decide/gate.ts';
import type { Gate, Verdict } from '../../../model/decision.ts';
import { ruleOf, type GateName } from '../../../model/gate-rules.ts';
import { INTERNAL } from '../../../model/internal.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import { ownNode } from '../../../model/inventory/mutual.ts';
import type { State } from '../../../model/state/state.ts';
import { addTo, groupBy } from '../../../util/lists.ts';
import { listed } from '../../../util/text.ts';
import type { Diagnosis } from './diagnose.ts';
import type { DoctorFinding, FindingId } from './facts.ts';
import type { Consequence } from './predictions/consequence.ts';

export type EarlyWarning = NonNullable<State['ahead']>['found'][number];

/** A lost dependency, else the first failed gate, or the verdict if no gate has failed. */
type Cause = 'dependency' | GateName | Verdict['kind'];

/** Findings that will end the protection, or have ended it, and that no decision shows yet. */
const EXPIRY_FINDINGS: readonly FindingId[] = [
  'token-expires',
  'tls-expires',
  'privilege-missing',
  'shell-silent',
  'fence-silent',
  'fence-reads-off',
  'fence-timer',
  'canary-silent',
  'drill-failed',
  'standby-touched',
  'backup-directory-shared',
  'backup-gap',
  'backup-job-costly',
  'backup-history-short',
  'instance-silent',
  'inventory-differs',
];

/** A guest needs a new backup. Another obstacle, or an operator who accepts the loss, hides that in a prediction. */
const BACKUP_FINDINGS: readonly FindingId[] = ['backup-old', 'backup-missing', 'backup-unusable'];
/** With one of these, another backup would not help. */
const STORAGE_FINDINGS: readonly FindingId[] = ['backup-storage-local', 'storage-missing', 'storage-full'];

interface Obstacle extends Consequence {
  readonly gate: Gate | undefined;
}

/** Creates one entry per problem, however many guests it affects. `unreachable`: the clusters that do not respond. */
export function earlyWarnings(
  inventory: Pick<Inventory, 'guests' | 'mutual'>,
  { containers: known }: Pick<State, 'containers'>,
  { consequences, findings }: Pick<Diagnosis, 'consequences' | 'findings'>,
  unreachable: readonly string[] = [],
): EarlyWarning[] {
  const { guests, mutual } = inventory;
  const own = ownNode(inventory)?.cluster;
  // In a mutual pair, the instance that would fail the guest over warns, as long as it can.
  const hasPeer =
    mutual !== undefined && unreachable.length === 0 && !findings.some(({ id }) => id === 'instance-silent');
  const groups = new Map<Cause, Obstacle[]>();
  for (const consequence of consequences) {
    const { event, outcome, container, cluster, cause, decision } = consequence;
    // A guest that is down or manually stopped has already been reported.
    if (known[container]?.verdict?.kind !== 'healthy' || decision.verdict.kind === 'stopped-by-hand')
      continue;
    // A failed drill has a separate warning.
    if (
      event !== 'node-dies' ||
      outcome === 'automatic' ||
      cause?.kind === 'drill' ||
      (hasPeer && cluster === own)
    )
      continue;
    const expectsAutomatic =
      guests[container]?.failover.auto === true &&
      !(mutual !== undefined && needsOnlyConfirmation(consequence));
    const obstacles = new Map<Cause, Gate | undefined>();
    for (const gate of gatesInTheWay(consequence, expectsAutomatic))
      obstacles.set(cause?.kind ?? gate?.gate ?? decision.verdict.kind, gate);
    const backup = findings.find(({ id, name }) => name === container && BACKUP_FINDINGS.includes(id));
    if (backup !== undefined && !obstacles.has('backup'))
      obstacles.set('backup', fail('backup', backup.text, null));
    for (const [key, gate] of obstacles) addTo(groups, key, { ...consequence, gate });
  }
  return [
    ...[...groups].map(([key, ones]) => ({
      key,
      ...groupText(key, ones, findings, unreachable),
      guests: ones.map(({ container }) => container),
    })),
    ...expiryWarnings(
      findings.filter((found) => mutual === undefined || isForInstance(found, inventory, consequences)),
    ),
  ];
}

/**
 * What prevents an automatic failover, if one is expected, and what remains after the operator's confirmation.
 * Undefined stands for a failure that ProxWarden could not even establish.
 */
function gatesInTheWay(consequence: Consequence, expectsAutomatic: boolean): (Gate | undefined)[] {
  const first = blockingGate(consequence.decision.gates);
  const remaining =
    consequence.outcome === 'blocked'
      ? (consequence.stuck ?? undefined)
      : consequence[INTERNAL]?.acceptedLoss;
  const gates = expectsAutomatic ? [first] : [];
  const isSame = expectsAutomatic && (first === undefined || first.gate === remaining?.gate);
  if (!isSame && (remaining !== undefined || consequence.outcome === 'blocked')) gates.push(remaining);
  return gates.filter((gate) => gate === undefined || ruleOf(gate).skipsDailyWarning !== true);
}

/** In a mutual pair, one confirmation is the design. */
function needsOnlyConfirmation({ decision }: Consequence): boolean {
  return decision.gates.every(({ ok, confirms }) => ok || confirms !== undefined);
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

function groupText(
  gate: Cause,
  ones: readonly Obstacle[],
  findings: Diagnosis['findings'],
  unreachable: readonly string[],
): { readonly title: string; readonly text: string } {
  const names = listed(ones.map(({ container }) => container));
  const title = `${names} would not be failed over if ${ones.length > 1 ? 'their nodes' : 'its node'} failed now`;
  const storage = findings.find(
    ({ id, kind, cluster }) =>
      kind === 'storage' && STORAGE_FINDINGS.includes(id) && ones.some((one) => one.cluster === cluster),
  );
  if (gate === 'backup')
    return {
      title,
      text:
        storage === undefined
          ? reasonOf(ones)
          : `${storage.name}: ${storage.text} → ${storage.fix ?? 'run `proxwarden doctor`'}`,
    };
  if (unreachable.length > 0 && ones.every(({ standalone }) => standalone))
    return { title, text: `another node is down → bring ${listed(unreachable)} back online` };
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
        text: `${names} would stay down because the remaining nodes would have no quorum → bring ${down} back online`,
      };
}

function reasonOf(ones: readonly Obstacle[]): string {
  const [first] = ones;
  if (first === undefined) return '';
  const { gate } = first;
  // Data loss is still avoidable, since there is time for a new backup.
  const flip =
    gate?.gate === 'backup'
      ? `run \`proxwarden backup ${ones.map(({ container }) => container).join(' ')}\`, and check the backup job`
      : (gate?.flip ?? null);
  const more = ones.length > 1 ? ' (`proxwarden doctor` has details for each guest)' : '';
  return `${gate === undefined ? first.decision.why : plainEvidence(gate)}${flip === null ? '' : ` → ${flip}`}${more}`;
}
