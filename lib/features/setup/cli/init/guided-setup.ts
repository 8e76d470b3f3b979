/**
 * Guides the operator from a new inventory to monitored guests: fixes problems, tests a restore, and installs the
 * service.
 */

import { onThisHost } from '../../../../cli/session.ts';
import { askYesNo } from '../../../../cli/terminal/prompt.ts';
import { loadInventory } from '../../../../inventory/load.ts';
import type { Inventory } from '../../../../model/inventory/inventory.ts';
import { EXIT, type ExitCode } from '../../../../util/errors.ts';
import { groupBy } from '../../../../util/lists.ts';
import { counted, listed } from '../../../../util/text.ts';
import { runDiagnosis } from '../../../doctor/cli/diagnose.ts';
import { FINDINGS } from '../../../doctor/decide/facts.ts';
import { auditOf, type AuditedGuest } from '../../../doctor/tell/audit/model.ts';
import { findingBlock, groupedFindings } from '../../../doctor/tell/doctor.ts';
import { remoteOf } from '../../install/git.ts';
import { pushWarning } from '../../install/sync-schedule.ts';
import { offerFrequentJob } from './backups/frequent-backups.ts';
import { offerBootHold } from './boot-hold.ts';
import { offerAlertTarget } from './devices/alerts.ts';
import { offerPlugs } from './devices/plugs.ts';
import { editInventoryFile } from './inventory-file.ts';
import { offerPairSetup } from './pair/pair.ts';
import type { InitContext, InitResult } from './types.ts';

export interface GuidedSetup {
  readonly context: InitContext;
  readonly result: InitResult;
  /** Runs a command line of ProxWarden with this inventory and state. */
  readonly run: (words: readonly string[]) => Promise<ExitCode>;
  /** The cluster is on this machine, and so probably simulated. Practicing needs no service. */
  readonly isLab: boolean;
}

export interface SetupOutcome {
  /** The final status. */
  readonly lines: readonly string[];
  readonly code: ExitCode;
}

type SetupDiagnosis = Awaited<ReturnType<typeof runDiagnosis>> & { readonly inventory: Inventory };

/** Commands that are harmless and quick, and stop no guest. */
const SAFE_FIX_COMMANDS = /^proxwarden (?:backup [\w-]+|init --rights(?: --cluster [\w-]+)?|unpause)$/;

/** Prompts before each step; `--yes` accepts the defaults. */
export async function runGuidedSetup(setup: GuidedSetup): Promise<SetupOutcome> {
  const { context, result } = setup;
  const { asker, dir, flags, invocation } = context;
  if (asker !== null && !flags.yes) {
    if (loadInventory(dir, { env: invocation.runtime.env }).notify.to.length === 0)
      await offerAlertTarget(result, asker, context);
    await offerPlugs(result, asker, context);
  }
  if (result.draft.standalone) await offerPairSetup(context);
  const diagnosed = await fixAndTest(setup, undefined);
  await offerFrequentJob(context, diagnosed.inventory, diagnosed.facts);
  await offerBootHold(context, diagnosed.inventory, diagnosed.diagnosis.findings);
  if (flags.auto)
    for (const { file } of [result, result.peer ?? []].flat())
      editInventoryFile(file, (text) => text.replace(/\bauto: false\b.*/, 'auto: true'));
  else if (diagnosed.inventory.mutual === undefined)
    context.log(
      '\nProxWarden alerts you when a node fails, and you confirm each failover. To enable automatic failover later, run `proxwarden init --auto`.',
    );
  const service = await startMonitoring(setup);
  const lines = [
    ...(await closingAssessment(diagnosed, setup)),
    ...untestedLines(diagnosed),
    ...(diagnosed.inventory.notify.to.length > 0
      ? []
      : ['No notification target is set. `proxwarden doctor` shows how to add one.']),
    ...service.lines,
  ];
  return { lines, code: service.code };
}

async function closingAssessment(
  diagnosed: SetupDiagnosis,
  { context, result }: GuidedSetup,
): Promise<string[]> {
  if (diagnosed.inventory.mutual !== undefined)
    return ['Once both nodes run ProxWarden, `proxwarden audit` shows what happens if either fails.'];
  // On a stand-alone node, the service's first run may have turned onboot off.
  const { standalone } = result.draft;
  return readinessLines(
    context.flags.auto || standalone ? await diagnoseSetup(context, undefined) : diagnosed,
    standalone,
  );
}

/** Gives the guests that were added to a known cluster their first backup and test restore. */
export async function protectAddedGuests(setup: GuidedSetup): Promise<SetupOutcome> {
  const { containers: guests, standalone } = setup.result.draft;
  const added = new Set(guests.map(({ name }) => name));
  const { inventory, ...diagnosed } = await fixAndTest(setup, added);
  const entries = Object.entries(inventory.guests).filter(([name]) => added.has(name));
  const lines = readinessLines(
    { ...diagnosed, inventory: { ...inventory, guests: Object.fromEntries(entries) } },
    standalone,
  );
  return { lines, code: EXIT.ok };
}

/** Fixes what is safe to fix, then tests restores: of each guest in `added`, or else of the smallest one. */
async function fixAndTest(
  setup: GuidedSetup,
  added: ReadonlySet<string> | undefined,
): Promise<SetupDiagnosis> {
  const { context, run } = setup;
  const { log } = context;
  log('\nChecking privileges, backups, nodes and storages …');
  let diagnosed = await diagnoseSetup(context, added);
  const isAgreed = await offerFixes(diagnosed, setup);
  if (isAgreed) diagnosed = await diagnoseSetup(context, added);
  const names = testableGuests(diagnosed).slice(0, added?.size ?? 1);
  if (names.length === 0) {
    log('\nA test restore is not possible yet, because there is no usable backup or no other node.');
    return diagnosed;
  }
  log(
    `\nA test restore of ${listed(names)} starts a copy from the backup with its network disconnected, then deletes the copy.`,
  );
  if (!isAgreed && !(await askOrDefault(context, 'Run the test restore now?', true))) return diagnosed;
  for (const name of names)
    if ((await run(['drill', name])) !== EXIT.ok)
      log(`To repeat the test restore, run \`proxwarden drill ${name}\`.`);
  return diagnoseSetup(context, added);
}

async function diagnoseSetup(
  { dir, invocation, stateDir }: InitContext,
  only: ReadonlySet<string> | undefined,
): Promise<SetupDiagnosis> {
  const inventory = await onThisHost(loadInventory(dir, { env: invocation.runtime.env }), invocation);
  const input = { inventory, stateDir, cluster: undefined, only };
  const found = await runDiagnosis(input, invocation);
  return { ...found, inventory };
}

function askOrDefault({ asker, flags }: InitContext, question: string, fallback: boolean): Promise<boolean> {
  return asker === null || flags.yes ? Promise.resolve(fallback) : askYesNo(asker, question, fallback);
}

/**
 * Offers all safe fixes and the test restore in one question, which keeps the setup short. Returns whether they were
 * accepted.
 */
async function offerFixes({ diagnosis }: SetupDiagnosis, { context, run }: GuidedSetup): Promise<boolean> {
  const { invocation, log } = context;
  const unfixed: string[] = [];
  const fixes = new Set<string>();
  // The closing lines report a missing alert target, and the command for the other node of a mutual pair.
  const problems = diagnosis.findings.filter(
    ({ id, level }) => level !== 'note' && id !== 'notify-none' && id !== 'instance-silent',
  );
  for (const group of groupedFindings(problems)) {
    const commands = group.flatMap((finding) => finding.commands);
    const [first] = group;
    if (first === undefined) continue;
    if (commands.length === 0 || !commands.every((command) => SAFE_FIX_COMMANDS.test(command))) {
      unfixed.push(`  ${FINDINGS[first.id][1]}: ${listed([...new Set(group.map(({ name }) => name))])}`);
      continue;
    }
    log(`\n${findingBlock(group, invocation.io.columns)}`);
    for (const command of commands) fixes.add(command);
  }
  if (fixes.size > 0) log('A test restore follows.');
  const isAgreed = fixes.size > 0 && (await askOrDefault(context, 'Fix this now?', true));
  if (isAgreed) for (const command of fixes) await run(command.split(' ').slice(1));
  if (unfixed.length > 0) {
    log('\nAction required (`proxwarden doctor` shows the fixes):');
    for (const line of new Set(unfixed)) log(line);
  }
  return isAgreed;
}

/** The guests with a usable backup, the quickest restore first. */
function testableGuests({ diagnosis, facts, inventory }: SetupDiagnosis): string[] {
  const sizes = diagnosis.consequences.flatMap(({ event, container, action }) => {
    const vmid = inventory.guests[container]?.vmid;
    // With two nodes and no QDevice a failover is impossible, so there is no action. A test restore still works.
    const hasNoProblems = diagnosis.findings.every(
      ({ name, level }) => name !== container || level === 'note',
    );
    const backup = facts.observation.backups.find((candidate) =>
      action === null ? hasNoProblems && candidate.vmid === vmid : candidate.volid === action.volid,
    );
    return event === 'node-dies' && backup !== undefined ? [{ container, size: backup.size }] : [];
  });
  return sizes.toSorted((a, b) => a.size - b.size).map(({ container }) => container);
}

/** Installs the service, which ends with its first poll. In the lab, or if the operator declines, polls once instead. */
async function startMonitoring({ context, run, isLab }: GuidedSetup): Promise<SetupOutcome> {
  const unmonitored = (advice: string, code: ExitCode): SetupOutcome => ({
    lines: [`The guests are not monitored yet. ${advice} \`proxwarden install\`.`],
    code,
  });
  if (!isLab) {
    if (process.geteuid?.() !== 0) return unmonitored('As root, run', EXIT.failed);
    context.log('\nThe ProxWarden service polls the guests every 10 s, and starts when this host boots.');
    if (await askOrDefault(context, 'Install the service?', true))
      return (await run(['install', ...(await offerSync(context))])) === EXIT.ok
        ? { lines: [], code: EXIT.ok }
        : unmonitored('Fix the error above, then run', EXIT.failed);
  }
  context.log('\nPolling the guests once …');
  const polled = await run(['check']);
  return unmonitored(
    isLab
      ? 'This looks like a lab, so poll them with `proxwarden check-and-failover`. If it is a real cluster, run'
      : 'Run',
    // The health of the guests is the poll's result, not its failure.
    polled === EXIT.ok || polled === EXIT.unhealthy || polled === EXIT.inconclusive ? EXIT.ok : EXIT.failed,
  );
}

/** Returns the flags for `install`. */
async function offerSync(context: InitContext): Promise<string[]> {
  const remote = remoteOf(context.dir);
  if (remote === null) return [];
  context.log(
    `\nThe inventory is in a git clone. With \`proxwarden install --sync\`, each valid commit is applied within a minute, so ${pushWarning(remote)}.`,
  );
  if (!(await askOrDefault(context, 'Follow that branch?', false))) return [];
  context.log('Commit and push the new inventory files after this setup.');
  return ['--sync'];
}

/** `init` tests one guest at most, and "ready" must not be read as "tested". */
function untestedLines(diagnosed: SetupDiagnosis): string[] {
  const untested = testableGuests(diagnosed).filter(
    (name) => diagnosed.facts.drilled?.[name]?.passed == null,
  );
  return untested.length === 0
    ? []
    : [`No test restore has passed yet for ${listed(untested)}. Run \`proxwarden drill --all\`.`];
}

function readinessLines({ diagnosis, facts, inventory }: SetupDiagnosis, standalone: boolean): string[] {
  const audit = auditOf({ ...diagnosis, observation: facts.observation, now: facts.at });
  const audited = new Map<string, AuditedGuest>(
    audit.flatMap(({ containers }) => containers.map((guest) => [guest.container, guest] as const)),
  );
  const all = Object.values(inventory.guests);
  const others = all.filter(({ name }) => (audited.get(name)?.outcome ?? 'stays-down') === 'stays-down');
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
        : `Failover needs your confirmation for ${manual.length} of them (\`proxwarden audit\` shows why).`;
  const reasons = groupBy(others, (guest) =>
    guest.mode === 'off'
      ? 'the inventory sets `mode: off`'
      : guest.mode === 'observe'
        ? standalone
          ? 'no target node; to add another stand-alone node, run `proxwarden init` again'
          : 'no target node'
        : (audited.get(guest.name)?.why ?? 'not found in the cluster'),
  );
  if (all.length === 0)
    return ['The inventory has no guests yet. Run `proxwarden init` again after you create one.'];
  return [
    ready.length === 0
      ? `0 of ${counted(all.length, 'guest')} ${all.length === 1 ? 'is' : 'are'} ready:`
      : `${ready.length} of ${counted(all.length, 'guest')} ${ready.length === 1 ? 'is' : 'are'} ready. ${how}${others.length === 0 ? '' : ' Not ready:'}`,
    ...[...reasons].map(([why, group]) => `  ${listed(group.map(({ name }) => name))}: ${why}`),
    ...(unverified.size === 0
      ? []
      : [`${unverified.size} of ${counted(all.length, 'guest')} may recover, but could not be verified:`]),
    ...doubts.map(({ container, text }) => `  ${container}: ${text}`),
  ];
}
