/**
 * Shows the effect of a proposed inventory, such as a pull request's. The proposal is treated as data: nothing in it is
 * executed, and requests go only to hosts that the current inventory names, with the current token.
 */

import type { Invocation } from '../../../cli/command.ts';
import type { ProbeResult } from '../../../model/cluster/observation.ts';
import type { ProtectedGuest, Inventory } from '../../../model/inventory/inventory.ts';
import type { ProbeSpec } from '../../../model/inventory/probe.ts';
import { diagnose, type Diagnosis } from '../decide/diagnose.ts';
import type { DoctorFacts } from '../decide/facts.ts';
import { runDiagnosis, type DiagnosisInput } from './diagnose.ts';

/** `inventory` is the current inventory. Guests of clusters that it does not define are omitted. */
export async function diagnoseProposed(
  proposed: Inventory,
  { inventory, ...input }: DiagnosisInput,
  invocation: Invocation,
): Promise<{ readonly facts: DoctorFacts; readonly diagnosis: Diagnosis }> {
  const readable = readOnlyVariant(inventory, proposed);
  const { facts: seen } = await runDiagnosis({ inventory: readable, ...input }, invocation);
  const inKnownClusters = <T>(table: Readonly<Record<string, T>>): Record<string, T> =>
    Object.fromEntries(Object.entries(table).filter(([name]) => Object.hasOwn(inventory.clusters, name)));
  const hypothetical = {
    ...proposed,
    clusters: inKnownClusters(proposed.clusters),
    guests: pickGuests(proposed, readable),
  };
  const probes = Object.fromEntries(
    Object.values(hypothetical.guests).map(({ name, checks }) => [name, checks.map(assumedPass)]),
  );
  const facts = { ...seen, observation: { ...seen.observation, probes } };
  return { facts, diagnosis: diagnose(hypothetical, facts, input.only) };
}

/** The proposed guests, without their checks and hooks, combined with the current cluster connections. */
function readOnlyVariant(now: Inventory, proposed: Inventory): Inventory {
  const guests = Object.values(proposed.guests)
    .filter(({ cluster }) => Object.hasOwn(now.clusters, cluster))
    .map((guest): [string, ProtectedGuest] => [
      guest.name,
      { ...guest, checks: [], hooks: { before: [], after: [] } },
    ]);
  return { ...now, guests: Object.fromEntries(guests) };
}

function pickGuests({ guests }: Inventory, subset: Inventory): Record<string, ProtectedGuest> {
  return Object.fromEntries(Object.entries(guests).filter(([name]) => Object.hasOwn(subset.guests, name)));
}

/** A passing result for a check that is not run, since current failures don't affect predictions. */
function assumedPass({ label }: ProbeSpec): ProbeResult {
  return { probe: label, ok: true, answered: true, latencyMs: null, reason: 'not checked', attempts: 0 };
}
