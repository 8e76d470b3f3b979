/** Finds the entries that `init` would write differently today: with a stricter check, or without `mode: off`. Read-only. */

import { isIP } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import pLimit from 'p-limit';
import { joinHostPort } from '../../../inventory/addresses.ts';
import { hasRemark, valueIn } from '../../../inventory/edit.ts';
import { isJsonMap, type Json } from '../../../inventory/read/yaml.ts';
import { inline } from '../../../inventory/splice.ts';
import { guestLabel } from '../../../model/cluster/guest-kind.ts';
import type { GuestView } from '../../../model/cluster/guest-view.ts';
import type { ProtectedGuest } from '../../../model/inventory/inventory.ts';
import { probeHost, type ProbeSpec } from '../../../model/inventory/probe.ts';
import type { ClusterNames } from '../../../pve/resources/survey.ts';
import type { Difference, EditOfFile, Written } from '../decide/differences/difference.ts';
import { checksOf, exclusionReason, STOPPED_REMARK } from '../inventory/draft/build.ts';
import type { ProposedCheck } from '../inventory/draft/draft.ts';
import { commentOf } from '../inventory/draft/text.ts';
import { checkForPort, type PortCheck, type PortCheckDeps } from './port-check.ts';
import { isTcpPort } from './ports.ts';
import { surveyCluster, type SurveyDeps } from './survey.ts';

const MAX_PARALLEL_TRIALS = 16;

function entriesOf({ inventory, cluster }: Written): ProtectedGuest[] {
  return Object.values(inventory.guests).filter((guest) => guest.cluster === cluster.name);
}

/** A check that differs in any way from what `init` wrote is the owner's, and stays. */
export async function findStricterChecks(written: Written, deps: PortCheckDeps): Promise<Difference[]> {
  const limit = pLimit(MAX_PARALLEL_TRIALS);
  const found = entriesOf(written)
    .filter(({ mode }) => mode !== 'off')
    .flatMap(({ name, file, checks }) =>
      checks.map(async (spec, index): Promise<Difference[]> => {
        const now = await limit(() => proposedInsteadOf(spec, deps));
        const path = ['guests', name, 'checks', index];
        if (now?.plain === undefined || !isDeepStrictEqual(now.plain, valueIn(written.textOf(file), path)))
          return [];
        const comment = hasOutdatedComment(written.textOf(file), spec) ? { comment: commentOf(now) } : {};
        return Object.entries(now.check).map(([kind, set]: [string, unknown]) => ({
          text: `${name}: ${inline(set)}`,
          edits: [{ file, path: [...path, kind], set, ...comment }],
        }));
      }),
    );
  return (await Promise.all(found)).flat();
}

/** Whether the check's line ends with a comment of `init` that does not fit the stricter form. */
function hasOutdatedComment(text: string, spec: ProbeSpec): boolean {
  const target = spec.kind === 'tcp' ? joinHostPort(spec) : spec.label;
  return text
    .split(/\r?\n/)
    .some((line) => line.includes(target) && /# (MySQL$|REVIEW: this check sees only)/.test(line));
}

/** Null: `init` writes no such check, or it is strict already. */
function proposedInsteadOf(spec: ProbeSpec, deps: PortCheckDeps): Promise<PortCheck> | null {
  const host = probeHost(spec);
  if (isIP(host) === 0) return null;
  if (spec.kind === 'tcp')
    return isTcpPort(spec.port) && (spec.reply ?? spec.login) === undefined
      ? checkForPort(host, spec.port, 'tcp', deps)
      : null;
  if (spec.kind !== 'http' || (spec.follow ?? spec.site ?? spec.body) !== undefined) return null;
  const { protocol, port, pathname } = new URL(spec.url);
  const [scheme, usualPort] = protocol === 'https:' ? (['https', 443] as const) : (['http', 80] as const);
  return pathname === '/' ? checkForPort(host, Number(port) || usualPort, scheme, deps) : null;
}

/** Only the remark that `init` wrote above an entry shows that its `mode: off` is not the owner's choice. */
export async function findStartedGuests(
  written: Written & { readonly names: ClusterNames; readonly guests: readonly GuestView[] },
  deps: SurveyDeps,
): Promise<Difference[]> {
  const started = entriesOf(written).filter(
    ({ name, vmid, mode, file }) =>
      mode === 'off' &&
      written.guests.some((guest) => guest.vmid === vmid && guest.status === 'running') &&
      valueIn(written.textOf(file), ['guests', name, 'mode']) === 'off' &&
      hasRemark(written.textOf(file), ['guests', name], STOPPED_REMARK),
  );
  if (started.length === 0) return [];
  const isScanned = (vmid: number): boolean => started.some((guest) => guest.vmid === vmid);
  const { guests } = await surveyCluster(written.names, { ...deps, isScanned });
  return started.flatMap((entry) => {
    const { name, vmid, file, nodes } = entry;
    const seen = guests.find((guest) => guest.vmid === vmid && guest.running);
    if (seen === undefined || exclusionReason(seen) !== null || checksOf(seen).length === 0) return [];
    const mode = nodes.length === 0 ? { set: 'observe' } : ({ unset: true } as const);
    const edits = [
      ...checkEdits(entry, valueIn(written.textOf(file), ['guests', name, 'checks']), checksOf(seen)),
      { file, path: ['guests', name, 'mode'], ...mode, settles: STOPPED_REMARK },
    ];
    return [{ text: `${name} (${guestLabel(seen)})`, edits }];
  });
}

/** A stopped guest got a ping, or no check. Any other checks are the owner's. */
function checkEdits(
  { name, file, checks }: ProtectedGuest,
  old: Json | undefined,
  found: readonly ProposedCheck[],
): EditOfFile[] {
  const at = { file, path: ['guests', name, 'checks'] };
  const set = found.map(({ check }) => check);
  if (checks.length === 0) return [{ ...at, set, comment: [...new Set(found.map(commentOf))].join('; ') }];
  const [only] = Array.isArray(old) && old.length === 1 ? old : [];
  if (!isJsonMap(only) || Object.keys(only).join() !== 'ping' || isDeepStrictEqual(old, set)) return [];
  return [
    ...found.map((each) => ({ ...at, append: each.check, comment: commentOf(each) })),
    { ...at, remove: only },
  ];
}
