/** Finds the checks and canaries whose addresses have changed. Read-only. */

import { isIP } from 'node:net';
import { replacements, valueIn } from '../../../inventory/edit.ts';
import type { ProtectedGuest } from '../../../model/inventory/inventory.ts';
import { probeHost, type ProbeSpec } from '../../../model/inventory/probe.ts';
import type { Runtime } from '../../../model/runtime.ts';
import { listed } from '../../../util/text.ts';
import type { Difference, Written } from '../decide/differences/difference.ts';
import { usableAddresses } from '../inventory/draft/build.ts';
import type { SurveyedCluster } from '../inventory/draft/draft.ts';

interface Deps {
  readonly runtime: Pick<Runtime, 'probe'>;
  readonly signal: AbortSignal;
}

export async function findMovedAddresses(
  written: Written,
  surveyed: SurveyedCluster,
  deps: Deps,
): Promise<Difference[]> {
  const guests = Object.values(written.inventory.guests).filter(
    ({ cluster, mode }) => cluster === written.cluster.name && mode !== 'off',
  );
  const found = await Promise.all([
    ...guests.map((guest) => movedChecks(guest, written, surveyed, deps)),
    movedCanaries(written, surveyed, deps),
  ]);
  return found.flat();
}

function passing(specs: readonly ProbeSpec[], { runtime, signal }: Deps): Promise<boolean[]> {
  return Promise.all(specs.map(async (spec) => (await runtime.probe(spec, signal)).ok));
}

/**
 * An address that Proxmox VE does not know may be the owner's choice, such as a proxy or a tunnel. So it is replaced
 * only if no guest has it, none of its checks passes, and all of them pass at the guest's present address.
 */
async function movedChecks(
  { name, vmid, file, checks }: ProtectedGuest,
  { textOf }: Written,
  { guests }: SurveyedCluster,
  deps: Deps,
): Promise<Difference[]> {
  const seen = guests.find((guest) => guest.vmid === vmid && guest.running && guest.vmidOf === undefined);
  const hosts = [...new Set(checks.map(probeHost))].filter((host) => isIP(host) !== 0);
  const old = hosts.find((host) => !guests.some(({ addresses }) => addresses.includes(host)));
  const address = usableAddresses(seen ?? { addresses: [] }).find((each) => isIP(each) === isIP(old ?? ''));
  if (old === undefined || address === undefined || hosts.includes(address)) return [];
  const pattern = new RegExp(String.raw`(?<![\w.])${old.replaceAll('.', '[.]')}(?![\w.])`);
  const moved = (text: string): string => text.replace(pattern, address);
  const affected = checks.filter((check) => probeHost(check) === old);
  if ((await passing(affected, deps)).includes(true)) return [];
  const atNewAddress = affected.map((check) => withHost(check, moved));
  if ((await passing(atNewAddress, deps)).includes(false)) return [];
  const edits = replacements(textOf(file), (value) => (pattern.test(value) ? moved(value) : undefined))
    .filter(({ path }) => path[1] === name && path[2] === 'checks')
    .map((edit) => ({ ...edit, file }));
  const advice = `Run \`proxwarden backup ${name}\`, because a failover restores the last backup's address.`;
  return edits.length === 0 ? [] : [{ text: `check ${name} at ${address} instead of ${old}`, edits, advice }];
}

function withHost(spec: ProbeSpec, moved: (text: string) => string): ProbeSpec {
  if (spec.kind === 'http') return { ...spec, url: moved(spec.url) };
  if (spec.kind === 'dns') return { ...spec, server: moved(spec.server) };
  return 'host' in spec ? { ...spec, host: moved(spec.host) } : spec;
}

/** Only if too few respond for any failover, since a single canary may be down for a while. */
async function movedCanaries(
  { cluster: { file, canaries }, textOf }: Written,
  surveyed: SurveyedCluster,
  deps: Deps,
): Promise<Difference[]> {
  const hosts = canaries.map(probeHost);
  const added = surveyed.canaries.filter(({ silent, host = '' }) => silent === null && !hosts.includes(host));
  if (added.length === 0) return [];
  const responds = await passing(canaries, deps);
  if (2 * responds.filter(Boolean).length >= canaries.length) return [];
  const path = ['canaries'];
  const silent = canaries.flatMap((spec, index) =>
    responds[index] === true || spec.kind === 'ups' || spec.kind === 'exec' ? [] : [{ spec, index }],
  );
  const edits = [
    ...added.map(({ canary, note }) => ({ file, path, append: canary, comment: note })),
    ...silent.map(({ index }) => ({ file, path, remove: valueIn(textOf(file), [...path, index]) })),
  ];
  const [from, to] = [silent.map(({ spec }) => probeHost(spec)), added.map(({ host = '' }) => host)];
  const text = `replace the canaries ${listed(from)}, which do not respond, with ${listed(to)}`;
  return silent.length === 0 ? [] : [{ text, edits }];
}
