/** Reads the addresses of running guests that no check reaches: they may have a new address, or be filtered. */
import type { Assessment } from '../../decide/decision-input.ts';
import { silentAddresses, unreachedAddresses } from '../../decide/health/futile-move.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { rethrowUnlessRequestFailed } from '../../util/errors.ts';
import type { ViewDeps } from './view.ts';

/** The agent of a hung guest never responds, and its restart must not wait long for it. */
const AGENT_TIMEOUT_MS = 2_000;

export async function addReportedAddresses(
  observation: Observation,
  assessments: readonly Assessment[],
  deps: ReadonlyMap<string, ViewDeps>,
): Promise<void> {
  await Promise.all(
    assessments.map(async ({ guest, copies: { current } }) => {
      const detail = current === null ? undefined : detailOfCopy(observation, current);
      const { api, signal } = deps.get(current?.cluster ?? '') ?? {};
      if (api === undefined || detail?.status !== 'running' || detail.standstill !== undefined) return;
      // A backup freezes the guest's agent.
      if (detail.lock !== null) return;
      const { node, vmid, type = 'lxc', macs, ips, config } = detail;
      const probes = observation.probes[guest.name] ?? [];
      const isKnown = unreachedAddresses(guest, probes).every(({ address }) => ips.includes(address));
      if ((isKnown && silentAddresses(guest, probes).length === 0) || config.vm?.agent === false) return;
      try {
        const options = { signal, timeoutMs: AGENT_TIMEOUT_MS };
        detail.reportedIps = await api.survey.addresses(node, { vmid, type, macs }, options);
      } catch (error) {
        // Without a guest agent that responds, or the privilege to ask it, the addresses stay unknown.
        rethrowUnlessRequestFailed(error, signal);
      }
    }),
  );
}
