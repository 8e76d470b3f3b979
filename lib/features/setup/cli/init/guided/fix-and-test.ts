/** Offers the safe fixes of `doctor`, and a test restore. */

import { INTERNAL } from '../../../../../model/internal.ts';
import { isAction } from '../../../../../model/steps/actions.ts';
import { argumentsOf, commandOf, type Step } from '../../../../../util/advice.ts';
import { EXIT } from '../../../../../util/errors.ts';
import { listed } from '../../../../../util/text.ts';
import { FINDINGS } from '../../../../doctor/decide/facts.ts';
import { findingBlock, groupedFindings } from '../../../../doctor/tell/doctor.ts';
import { askOrDefault } from '../ask.ts';
import { offerKeepers } from '../backups/keepers.ts';
import { diagnoseSetup, testableGuests, type GuidedSetup, type SetupDiagnosis } from './setup.ts';

/** Commands that are harmless and quick, and stop no guest. */
function isSafeFix(command: string | Step): command is Step {
  if (typeof command === 'string') return false;
  return isAction(command, 'backup', 'unpause') || (isAction(command, 'init') && 'rights' in command.flags);
}

/** Fixes what is safe to fix, then tests restores: of each guest in `added`, or else of the smallest one. */
export async function fixAndTest(
  setup: GuidedSetup,
  added: ReadonlySet<string> | undefined,
): Promise<SetupDiagnosis> {
  const { context, run, result } = setup;
  const { log } = context;
  log('\nChecking privileges, backups, nodes and storages …');
  let diagnosed = await diagnoseSetup(context, added);
  const planSpace = async (): Promise<void> => {
    // New guests share the space with the others.
    const whole = added === undefined ? diagnosed : await diagnoseSetup(context, undefined);
    if (await offerKeepers(whole, context)) diagnosed = await diagnoseSetup(context, added);
  };
  const hasKeepers = Object.values(diagnosed.inventory.guests).some(
    ({ backup }) => backup.copy !== undefined,
  );
  if (added === undefined || hasKeepers) await planSpace();
  warnOfFreezes(diagnosed, log);
  const isAgreed = await offerFixes(diagnosed, setup);
  if (isAgreed) diagnosed = await diagnoseSetup(context, added);
  if (isAgreed && diagnosed.diagnosis.findings.some(({ id }) => id === 'archives-tight')) {
    log(
      '\nThe first archives are larger than estimated. The following plan and its commands replace those above.',
    );
    await planSpace();
  }
  const names = testableGuests(diagnosed).slice(0, added?.size ?? 1);
  if (names.length === 0) {
    log('\nA test restore is not possible yet, because there is no usable backup or no other node.');
    return diagnosed;
  }
  log(
    `\nA test restore of ${listed(names)} starts a copy from the backup with its network disconnected, then deletes the copy.`,
  );
  const isAsked = !isAgreed && result.isPlanned !== true;
  if (isAsked && !(await askOrDefault(context, 'Run the test restore now?', true))) return diagnosed;
  for (const name of names)
    if ((await run(['drill', name])) !== EXIT.ok)
      log(`To repeat the test restore, run \`proxwarden drill ${name}\`.`);
  return diagnoseSetup(context, added);
}

/** Comes before the first backup. */
export function warnOfFreezes({ diagnosis }: SetupDiagnosis, log: (text: string) => void): void {
  for (const { id, name, text, fix } of diagnosis.findings)
    if (id === 'backup-freezes-fuse') log(`\n${name}: ${text} → ${fix}`);
}

/**
 * Offers all safe fixes and the test restore in one question, which keeps the setup short. Returns whether they were
 * accepted.
 */
async function offerFixes(
  { diagnosis }: SetupDiagnosis,
  { context, run, result }: GuidedSetup,
): Promise<boolean> {
  const { invocation, log } = context;
  const unfixed: string[] = [];
  const fixes = new Map<string, Step>();
  // The closing lines report a missing alert target, and the command for the other node of a mutual pair.
  const problems = diagnosis.findings
    .filter(({ id, level }) => level !== 'note' && id !== 'notify-none' && id !== 'instance-silent')
    // Many networks have only their router as a canary, and `doctor` keeps warning of that.
    .filter(({ id }) => id !== 'canaries-one')
    // Two nodes whose owner lowers the votes after a failure are a normal setup.
    .filter(({ id, level }) => id !== 'quorum-fragile' || level === 'fail');
  for (const group of groupedFindings(problems)) {
    const commands = group.flatMap((finding) => finding[INTERNAL]?.commands ?? finding.commands);
    const [first] = group;
    if (first === undefined) continue;
    if (commands.length === 0 || !commands.every(isSafeFix)) {
      const names = [...new Set(group.flatMap(({ name, kind }) => (name === kind ? [] : name)))];
      unfixed.push(`  ${FINDINGS[first.id][1]}${names.length === 0 ? '' : `: ${listed(names)}`}`);
      continue;
    }
    // A first backup is a step of the setup, not a fault.
    log(
      first.id === 'backup-missing'
        ? `\nA first backup is needed for ${listed(group.map(({ name }) => name))}.`
        : `\n${findingBlock(group, invocation.io.columns)}`,
    );
    for (const command of commands) fixes.set(commandOf(command), command);
  }
  if (fixes.size > 0) log('ProxWarden does this for you. A test restore follows.');
  const isAgreed =
    fixes.size > 0 && (result.isPlanned === true || (await askOrDefault(context, 'Fix this now?', true)));
  for (const [command, step] of isAgreed ? fixes : [])
    if ((await run(argumentsOf(step))) !== EXIT.ok)
      unfixed.unshift(`  \`${command}\` did not succeed; fix the cause above, and run it again`);
  if (unfixed.length > 0) {
    log('\nAction required (`proxwarden doctor` shows the fixes):');
    for (const line of new Set(unfixed)) log(line);
  }
  return isAgreed;
}
