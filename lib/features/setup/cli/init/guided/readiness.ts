/** The closing lines of the setup: which guests are ready, and why the others are not. Pure. */

import { jobsCovering, writesToBackupStorage } from '../../../../../decide/backups/job-coverage.ts';
import { transferProblemOf } from '../../../../../decide/backups/keepers.ts';
import { isNightly } from '../../../../../decide/backups/nightly.ts';
import type { ProtectedGuest } from '../../../../../model/inventory/inventory.ts';
import { groupBy } from '../../../../../util/lists.ts';
import { counted, listed } from '../../../../../util/text.ts';
import type { FindingId } from '../../../../doctor/decide/facts.ts';
import { auditOf, type AuditedGuest, lossTexts } from '../../../../doctor/tell/audit/model.ts';
import { testableGuests, type SetupDiagnosis } from './setup.ts';

const SPACE_FINDINGS: readonly FindingId[] = ['archives-no-space', 'archives-tight'];

/** Why a guest that may recover today would not for long; undefined: new backups keep arriving. */
function whyNotLasting({ diagnosis, facts }: SetupDiagnosis, guest: ProtectedGuest): string | undefined {
  const lack = diagnosis.findings.find(({ id, name }) => name === guest.name && SPACE_FINDINGS.includes(id));
  const problem = transferProblemOf(facts.state, guest);
  if (lack !== undefined || problem?.isAlerted === true) return (lack ?? problem)?.text;
  const from = diagnosis.consequences.find(
    ({ container, action }) => container === guest.name && action !== null,
  )?.action?.from;
  const jobs = from === undefined ? null : (facts.clusters[from.cluster]?.jobs ?? null);
  if (from === undefined || jobs === null || isNightly(guest)) return undefined;
  return jobsCovering(from, jobs).some((job) => writesToBackupStorage(job, guest, from.cluster))
    ? undefined
    : 'no job creates new backups on its backup storage';
}

/** `init` tests one guest at most, and "ready" must not be read as "tested". */
export function untestedLines(diagnosed: SetupDiagnosis): string[] {
  const untested = testableGuests(diagnosed).filter(
    (name) => diagnosed.facts.drilled?.[name]?.passed == null,
  );
  return untested.length === 0
    ? []
    : [`No test restore has passed yet for ${listed(untested)}. Run \`proxwarden drill --all\`.`];
}

export function readinessLines(diagnosed: SetupDiagnosis, standalone: boolean): string[] {
  const { diagnosis, facts, inventory } = diagnosed;
  const audit = auditOf({ ...diagnosis, observation: facts.observation, now: facts.at });
  const audited = new Map<string, AuditedGuest>(
    audit.flatMap(({ containers }) => containers.map((guest) => [guest.container, guest] as const)),
  );
  const all = Object.values(inventory.guests);
  const staysDown = ({ name }: ProtectedGuest): boolean =>
    (audited.get(name)?.outcome ?? 'stays-down') === 'stays-down';
  const others = all.filter((guest) => staysDown(guest) || whyNotLasting(diagnosed, guest) !== undefined);
  // A guest without space has no backup either.
  const whyNotReady = (guest: ProtectedGuest): string | null | undefined =>
    staysDown(guest) && guest.backup.copy?.keep !== 0
      ? audited.get(guest.name)?.why
      : whyNotLasting(diagnosed, guest);
  const recovering = all.filter((guest) => !others.includes(guest));
  const doubts = diagnosis.notVerified.filter(({ container }) =>
    recovering.some(({ name }) => name === container),
  );
  const unverified = new Set(doubts.map(({ container }) => container));
  const ready = recovering.filter(({ name }) => !unverified.has(name));
  const manual = ready.filter(({ name }) => audited.get(name)?.outcome !== 'automatic');
  const how =
    manual.length === 0
      ? 'Automatic failover is on.'
      : ready.every(({ failover }) => !failover.auto)
        ? 'Automatic failover is off.'
        : `After a node failure, you confirm the failover of ${manual.length} of them (\`proxwarden audit\` shows why).`;
  const reasons = groupBy(others, (guest) =>
    guest.mode === 'off'
      ? 'the inventory sets `mode: off`'
      : guest.mode === 'observe'
        ? standalone
          ? 'no target node; to add another stand-alone node, run `proxwarden init` again'
          : 'no target node'
        : (whyNotReady(guest) ?? audited.get(guest.name)?.why ?? 'not found in the cluster'),
  );
  if (all.length === 0)
    return ['The inventory has no guests yet. Run `proxwarden init` again after you create one.'];
  return [
    ready.length === 0
      ? `0 of ${counted(all.length, 'guest')} ${all.length === 1 ? 'is' : 'are'} ready${others.length === 0 ? '.' : ':'}`
      : `${ready.length} of ${counted(all.length, 'guest')} ${ready.length === 1 ? 'is' : 'are'} ready. ${how}${others.length === 0 ? '' : ' Not ready:'}`,
    ...[...reasons].map(([why, group]) => {
      const names = group.map(({ name }) => name);
      return `  ${listed(names, Infinity)}: ${why}`;
    }),
    ...(others.some(({ mode }) => mode === 'protect') ? ['  Run `proxwarden doctor` for the fixes.'] : []),
    ...(unverified.size === 0
      ? []
      : [`${unverified.size} of ${counted(all.length, 'guest')} may recover, but could not be verified:`]),
    ...doubts.map(({ container, text }) => `  ${container}: ${text}`),
    ...lossTexts([...audited.values()]),
  ];
}
