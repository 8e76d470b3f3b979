/** Reads the addresses of running guests that no check reaches: they may have a new address, or be filtered. */

import type { Assessment } from '../../decide/decision-input.ts';
import { silentAddresses, unreachedAddresses } from '../../decide/health/futile-move.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Reading } from '../../model/cluster/reading.ts';
import { orUnknown } from '../../util/errors.ts';
import type { ViewDeps } from './view.ts';

/** The agent of a hung guest never responds, and its restart must not wait long for it. */
const AGENT_TIMEOUT_MS = 2_000;

export async function readReportedAddresses(
  observation: Observation,
  assessments: readonly Assessment[],
  { api, cluster, signal }: ViewDeps,
): Promise<Reading> {
  const options = { signal, timeoutMs: AGENT_TIMEOUT_MS };
  const reads = assessments.map(async ({ guest, copies: { current } }) => {
    const detail = current?.cluster === cluster.name ? detailOfCopy(observation, current) : undefined;
    if (detail?.status !== 'running' || detail.standstill !== undefined) return [];
    // A backup freezes the guest's agent.
    if (detail.lock !== null) return [];
    const { node, vmid, type = 'lxc', macs, ips, config } = detail;
    const probes = observation.probes[guest.name] ?? [];
    const isKnown = unreachedAddresses(guest, probes).every(({ address }) => ips.includes(address));
    if ((isKnown && silentAddresses(guest, probes).length === 0) || config.vm?.agent === false) return [];
    // Without a guest agent that responds, or the privilege to ask it, the addresses stay unknown.
    const reportedIps = await orUnknown(api.survey.addresses(node, { vmid, type, macs }, options), signal);
    return [{ ...detail, reportedIps }];
  });
  return { details: (await Promise.all(reads)).flat() };
}
