/** Leads from a new inventory to watched containers: solves problems, tries a restore, and installs the service. */
import { auditOf, type AuditedGuest } from '../../../doctor/tell/audit/model.ts';
import { FINDINGS } from '../../../doctor/decide/facts.ts';
import { EXIT, type ExitCode } from '../../../../util/errors.ts';
import { loadInventory } from '../../../../inventory/load.ts';
import type { Inventory } from '../../../../model/inventory/inventory.ts';
import { findingBlock, groupedFindings } from '../../../doctor/tell/doctor.ts';
import { runAsOwner } from '../../../../state/directory/owner.ts';
import { groupBy } from '../../../../util/lists.ts';
import { listed } from '../../../../util/text.ts';
import { rewriteFile } from '../../../../util/write-file.ts';
import { askYesNo } from '../../../../cli/terminal/prompt.ts';
import { runDiagnosis } from '../../../doctor/cli/diagnose.ts';
import { offerBootHold } from './boot-hold.ts';
import type { InitResult } from './init.ts';
import type { InitContext } from './types.ts';

export interface GuidedSetup {
  readonly context: InitContext;
  readonly result: InitResult;
  /** Runs a command line of ProxWarden with this inventory and state. */
  readonly run: (words: readonly string[]) => Promise<ExitCode>;
  /** Why the service can't be installed from here; null: it can. */
  readonly notInstallable: string | null;
}

type SetupDiagnosis = Awaited<ReturnType<typeof runDiagnosis>> & { readonly inventory: Inventory };

/** Commands that are harmless and quick, and stop no guest. */
const SAFE_FIX_COMMANDS = /^proxwarden (?:backup [\w-]+|init --rights(?: --cluster [\w-]+)?|unpause)$/;
/** All other questions may be ten, and more than a dozen would tire people; `doctor` has the rest. */
const MAX_FIX_QUESTIONS = 2;

/** Asks before each part; `--yes` takes the usual answer. Returns the final state, in lines. */
export async function runGuidedSetup(setup: GuidedSetup): Promise<string[]> {
  const { context, run, notInstallable } = setup;
  const { log } = context;
  log('\nWould they come back? It looks at rights, backups, nodes and storages …');
  let diagnosed = await diagnoseSetup(context);
  if (await offerFixes(diagnosed, setup)) diagnosed = await diagnoseSetup(context);
  const smallest = smallestBackup(diagnosed);
  if (smallest === null) log('\nNo restore can be tried yet: there is no usable backup, or no other node.');
  else {
    log(`\nWould ${smallest} come back? Its backup is restored beside it, without a network, and deleted.`);
    if (await askOrDefault(context, 'Try it now?', true)) {
      if ((await runAsOwner(context.stateDir, () => run(['drill', smallest]))) !== EXIT.ok)
        log(`\`proxwarden drill ${smallest}\` tries it again.`);
      diagnosed = await diagnoseSetup(context);
    }
  }
  await offerBootHold(context, diagnosed.inventory, diagnosed.diagnosis.findings);
  const isInstalled = await offerInstall(setup);
  const auto = await askForAuto(setup);
  return [
    ...readinessLines(diagnosed, { auto, standalone: setup.result.draft.standalone }),
    ...(isInstalled ? [] : [`Nothing watches them yet: ${notInstallable ?? 'type'} \`proxwarden install\`.`]),
  ];
}

async function diagnoseSetup({ dir, invocation, stateDir }: InitContext): Promise<SetupDiagnosis> {
  const inventory = loadInventory(dir, { env: invocation.runtime.env });
  const input = { inventory, stateDir, cluster: undefined, only: undefined };
  const found = await runAsOwner(stateDir, () => runDiagnosis(input, invocation));
  return { ...found, inventory };
}

function askOrDefault({ asker, flags }: InitContext, question: string, fallback: boolean): Promise<boolean> {
  return asker === null || flags.yes ? Promise.resolve(fallback) : askYesNo(asker, question, fallback);
}

/** Solves problems. Returns whether anything was done. */
async function offerFixes({ diagnosis }: SetupDiagnosis, { context, run }: GuidedSetup): Promise<boolean> {
  const { invocation, log } = context;
  const unfixed: string[] = [];
  let asked = 0;
  let done = false;
  for (const group of groupedFindings(diagnosis.findings.filter(({ level }) => level !== 'note'))) {
    const commands = [...new Set(group.flatMap((finding) => finding.commands))];
    const [first] = group;
    if (first === undefined) continue;
    if (
      asked === MAX_FIX_QUESTIONS ||
      commands.length === 0 ||
      !commands.every((command) => SAFE_FIX_COMMANDS.test(command))
    ) {
      unfixed.push(`  ${FINDINGS[first.id][1]}: ${listed([...new Set(group.map(({ name }) => name))])}`);
      continue;
    }
    asked += 1;
    log(`\n${findingBlock(group, invocation.io.columns)}`);
    if (!(await askOrDefault(context, 'Mend it now?', true))) continue;
    for (const command of commands)
      await runAsOwner(context.stateDir, () => run(command.split(' ').slice(1)));
    done = true;
  }
  if (unfixed.length > 0) {
    log('\nThis needs you; `proxwarden doctor` says how:');
    for (const line of unfixed) log(line);
  }
  return done;
}

/** The container whose restore takes the least time. */
function smallestBackup({ diagnosis, facts, inventory }: SetupDiagnosis): string | null {
  const sizes = diagnosis.consequences.flatMap(({ event, container, action }) => {
    const vmid = inventory.guests[container]?.vmid;
    // Of two nodes without a third vote none could take it, so there is no action; a test restore works all the same.
    const hasNoProblems = diagnosis.findings.every(
      ({ name, level }) => name !== container || level === 'note',
    );
    const backup = facts.observation.backups.find((candidate) =>
      action === null ? hasNoProblems && candidate.vmid === vmid : candidate.volid === action.volid,
    );
    return event === 'node-dies' && backup !== undefined ? [{ container, size: backup.size }] : [];
  });
  return sizes.toSorted((a, b) => a.size - b.size)[0]?.container ?? null;
}

async function offerInstall({ context, run, notInstallable }: GuidedSetup): Promise<boolean> {
  if (notInstallable !== null) return false;
  context.log('\nIt can look by itself from now on, every ten seconds, also after a reboot of this machine.');
  return (await askOrDefault(context, 'Install it?', true)) && (await run(['install'])) === EXIT.ok;
}

/** Asks whether ProxWarden may act by itself, and writes the answer into the new file. */
async function askForAuto({ context, result }: GuidedSetup): Promise<boolean> {
  context.log(
    '\nWhen a node dies, it tells you, and waits for your word. It can also act by itself: prove that the node is off, and restore on another one what ran there. You may say so later, too.',
  );
  const wanted =
    context.flags.auto || (await askOrDefault(context, 'Shall it act by itself from now on?', false));
  if (wanted) rewriteFile(result.file, result.text.replace(/\bauto: false\b.*/, 'auto: true'));
  return wanted;
}

function readinessLines(
  { diagnosis, facts, inventory }: SetupDiagnosis,
  { auto, standalone }: { readonly auto: boolean; readonly standalone: boolean },
): string[] {
  const audit = auditOf({ ...diagnosis, observation: facts.observation, now: facts.at });
  const audited = new Map<string, AuditedGuest>(
    audit.flatMap(({ containers }) => containers.map((guest) => [guest.container, guest] as const)),
  );
  const all = Object.values(inventory.guests);
  const others = all.filter(({ name }) => (audited.get(name)?.outcome ?? 'stays-down') === 'stays-down');
  const how = auto ? 'by itself' : 'by hand until you say so';
  const reasons = groupBy(others, (guest) =>
    guest.mode === 'off'
      ? 'the inventory says `mode: off`'
      : guest.mode === 'observe'
        ? standalone
          ? 'no other node can take it; is there another stand-alone one? `proxwarden init`, typed again, adds it'
          : 'no other node can take it'
        : (audited.get(guest.name)?.why ?? 'it was not found'),
  );
  if (all.length === 0) return ['There is no guest yet: type `proxwarden init` again when there is one.'];
  return [
    others.length === all.length
      ? `ready: 0 of ${all.length}; this is why:`
      : `ready: ${all.length - others.length} of ${all.length}, ${how}${others.length === 0 ? '' : '; this is why not the others:'}`,
    ...[...reasons].map(([why, group]) => `  ${listed(group.map(({ name }) => name))}: ${why}`),
  ];
}
