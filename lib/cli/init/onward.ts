/** Leads from a new inventory to watched containers: solves problems, tries a restore, and installs the service. */
import { auditOf, type AuditedContainer } from '../../tell/audit/model.ts';
import { FINDINGS } from '../../decide/doctor/facts.ts';
import { EXIT, type ExitCode } from '../../errors.ts';
import { loadInventory } from '../../inventory/load.ts';
import type { Container, Inventory } from '../../model/inventory.ts';
import { findingBlock, groupedFindings } from '../../tell/doctor.ts';
import { asOwner } from '../../state/folder/owner.ts';
import { groupBy } from '../../lists.ts';
import { listed } from '../../text.ts';
import { rewriteFile } from '../../write.ts';
import { agreed } from '../ask.ts';
import { lookClosely } from '../examine.ts';
import { offerHold } from './boot-hold.ts';
import type { InitResult } from './init.ts';
import type { InitContext } from './types.ts';

export interface Onward {
  readonly context: InitContext;
  readonly result: InitResult;
  /** Runs a command line of ProxWarden with this inventory and state. */
  readonly run: (words: readonly string[]) => Promise<ExitCode>;
  /** Why the service can't be installed from here; null: it can. */
  readonly notInstallable: string | null;
}

type Look = Awaited<ReturnType<typeof lookClosely>> & { readonly inventory: Inventory };

/** Commands that are harmless and quick, and stop no guest. */
const MENDS = /^proxwarden (?:backup [\w-]+|init --rights(?: --cluster [\w-]+)?|unpause)$/;
/** All other questions may be ten, and more than a dozen would tire people; `doctor` has the rest. */
const QUESTIONS = 2;

/** Asks before each part; `--yes` takes the usual answer. Returns the final state, in lines. */
export async function goOn(onward: Onward): Promise<string[]> {
  const { context, run, notInstallable } = onward;
  const { tell } = context;
  tell('\nWould they come back? It looks at rights, backups, nodes and storages …');
  let seen = await look(context);
  if (await mend(seen, onward)) seen = await look(context);
  const smallest = smallestBackup(seen);
  if (smallest === null) tell('\nNo restore can be tried yet: there is no usable backup, or no other node.');
  else {
    tell(`\nWould ${smallest} come back? Its backup is restored beside it, without a network, and deleted.`);
    if (await answer(context, 'Try it now?', true)) {
      if ((await asOwner(context.stateDir, () => run(['drill', smallest]))) !== EXIT.ok)
        tell(`\`proxwarden drill ${smallest}\` tries it again.`);
      seen = await look(context);
    }
  }
  await offerHold(context, seen.inventory, seen.diagnosis.findings);
  const isInstalled = await install(onward);
  const auto = await askForAuto(onward);
  return [
    ...ready(seen, { auto, standalone: onward.result.draft.standalone }),
    ...(isInstalled ? [] : [`Nothing watches them yet: ${notInstallable ?? 'type'} \`proxwarden install\`.`]),
  ];
}

async function look({ dir, invocation, stateDir }: InitContext): Promise<Look> {
  const inventory = loadInventory(dir, { env: invocation.runtime.env });
  const input = { inventory, stateDir, cluster: undefined, only: undefined };
  const found = await asOwner(stateDir, () => lookClosely(input, invocation));
  return { ...found, inventory };
}

function answer({ asker, flags }: InitContext, question: string, fallback: boolean): Promise<boolean> {
  return asker === null || flags.yes ? Promise.resolve(fallback) : agreed(asker, question, fallback);
}

/** Solves problems. Returns whether anything was done. */
async function mend({ diagnosis }: Look, { context, run }: Onward): Promise<boolean> {
  const { invocation, tell } = context;
  const left: string[] = [];
  let asked = 0;
  let done = false;
  for (const group of groupedFindings(diagnosis.findings.filter(({ level }) => level !== 'note'))) {
    const commands = [...new Set(group.flatMap((finding) => finding.commands))];
    const [first] = group;
    if (first === undefined) continue;
    if (asked === QUESTIONS || commands.length === 0 || !commands.every((command) => MENDS.test(command))) {
      left.push(`  ${FINDINGS[first.id][1]}: ${listed([...new Set(group.map(({ name }) => name))])}`);
      continue;
    }
    asked += 1;
    tell(`\n${findingBlock(group, invocation.io.columns)}`);
    if (!(await answer(context, 'Mend it now?', true))) continue;
    for (const command of commands) await asOwner(context.stateDir, () => run(command.split(' ').slice(1)));
    done = true;
  }
  if (left.length > 0) {
    tell('\nThis needs you; `proxwarden doctor` says how:');
    for (const line of left) tell(line);
  }
  return done;
}

/** The container whose restore takes the least time. */
function smallestBackup({ diagnosis, facts, inventory }: Look): string | null {
  const sizes = diagnosis.consequences.flatMap(({ event, container, action }) => {
    const vmid = inventory.containers[container]?.vmid;
    // Of two nodes without a third vote none could take it, so there is no action; a test restore works all the same.
    const isWell = diagnosis.findings.every(({ name, level }) => name !== container || level === 'note');
    const backup = facts.observation.backups.find((one) =>
      action === null ? isWell && one.vmid === vmid : one.volid === action.volid,
    );
    return event === 'node-dies' && backup !== undefined ? [{ container, size: backup.size }] : [];
  });
  return sizes.toSorted((a, b) => a.size - b.size)[0]?.container ?? null;
}

async function install({ context, run, notInstallable }: Onward): Promise<boolean> {
  if (notInstallable !== null) return false;
  context.tell(
    '\nIt can look by itself from now on, every ten seconds, also after a reboot of this machine.',
  );
  return (await answer(context, 'Install it?', true)) && (await run(['install'])) === EXIT.ok;
}

/** Asks whether ProxWarden may act by itself, and writes the answer into the new file. */
async function askForAuto({ context, result }: Onward): Promise<boolean> {
  context.tell(
    '\nWhen a node dies, it tells you, and waits for your word. It can also act by itself: prove that the node is off, and restore on another one what ran there. You may say so later, too.',
  );
  const wanted = context.flags.auto || (await answer(context, 'Shall it act by itself from now on?', false));
  if (wanted) rewriteFile(result.file, result.text.replace(/\bauto: false\b.*/, 'auto: true'));
  return wanted;
}

function ready(
  { diagnosis, facts, inventory }: Look,
  { auto, standalone }: { readonly auto: boolean; readonly standalone: boolean },
): string[] {
  const audit = auditOf({ ...diagnosis, observation: facts.observation, now: facts.at });
  const audited = new Map<string, AuditedContainer>(
    audit.flatMap(({ containers }) => containers.map((one) => [one.container, one] as const)),
  );
  const all = Object.values(inventory.containers);
  const others = all.filter(({ name }) => (audited.get(name)?.outcome ?? 'stays-down') === 'stays-down');
  const how = auto ? 'by itself' : 'by hand until you say so';
  const isMachine = ({ cluster, vmid }: Container): boolean =>
    facts.observation.clusters[cluster]?.guests.find((guest) => guest.vmid === vmid)?.type === 'qemu';
  const alone = (one: Container): string =>
    isMachine(one)
      ? 'no other node can take it: a virtual machine moves within its cluster, so join the nodes to one'
      : 'no other node can take it; is there another stand-alone one? `proxwarden init`, typed again, adds it';
  const reasons = groupBy(others, (one) =>
    one.mode === 'off'
      ? 'the inventory says `mode: off`'
      : one.mode === 'observe'
        ? standalone
          ? alone(one)
          : 'no other node can take it'
        : (audited.get(one.name)?.why ?? 'it was not found'),
  );
  if (all.length === 0) return ['There is no guest yet: type `proxwarden init` again when there is one.'];
  return [
    others.length === all.length
      ? `ready: 0 of ${all.length}; this is why:`
      : `ready: ${all.length - others.length} of ${all.length}, ${how}${others.length === 0 ? '' : '; this is why not the others:'}`,
    ...[...reasons].map(([why, group]) => `  ${listed(group.map(({ name }) => name))}: ${why}`),
  ];
}
