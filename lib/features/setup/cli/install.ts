/** `proxwarden install`: writes the systemd units or the cron file. */

import { lstatSync, realpathSync } from 'node:fs';
import { parseDurationFlag } from '../../../cli/arguments/end-time.ts';
import type { Invocation } from '../../../cli/command.ts';
import { inventoryDir, SYSTEM_DIRS, stateDir, type CommonArgs } from '../../../cli/directories.ts';
import { parseSchedule, scheduleFromIntervals } from '../../../cli/run/repeat.ts';
import { openInventory } from '../../../cli/session.ts';
import { printOut, printWarnings } from '../../../cli/terminal/print.ts';
import { slowPollingWarning } from '../../../decide/health/poll-rate.ts';
import { inventoryPrograms } from '../../../inventory/program-digests.ts';
import { isSharedInventory, localPartOf } from '../../../inventory/read/shared-inventory.ts';
import { allowedPrograms } from '../../../inventory/resolve/programs.ts';
import { secretLocations } from '../../../inventory/secret-locations.ts';
import { installHoldCommand } from '../../../model/cluster/boot-hold.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import { hasLocalShell } from '../../../model/inventory/local-shell.ts';
import type { Runtime } from '../../../model/runtime.ts';
import { stateLocation } from '../../../state/directory/location.ts';
import { assertQuorum } from '../../../state/directory/members.ts';
import { directoryOwner } from '../../../state/directory/owner.ts';
import { isOnClusterFs } from '../../../state/directory/pmxcfs.ts';
import { registerNode } from '../../../state/installed-nodes.ts';
import { openState } from '../../../state/store.ts';
import { ENVIRONMENT_FILE, SERVICE_DIRS } from '../../../system/service-paths.ts';
import { ALL_NODES_DIRS } from '../../../system/shared-files.ts';
import { toJson } from '../../../tell/formats/json.ts';
import { realPath } from '../../../util/directory.ts';
import { EXIT, FailedError, InputError, type ExitCode } from '../../../util/errors.ts';
import { listed, shellWord } from '../../../util/text.ts';
import { MINUTE_MS, parseDuration } from '../../../util/units.ts';
import { assertReadAccess, shareFiles, ensureWriteAccess, assertFilesExist } from '../install/access.ts';
import { awaitFirstPoll } from '../install/first-poll.ts';
import { keepOutOfGit } from '../install/git.ts';
import {
  readInstalledSettings,
  withManagedHeader,
  managedFileStatus,
  writeManagedFile,
} from '../install/managed-files.ts';
import { disableCronFile, manualCronFiles } from '../install/nodes/manual-cron.ts';
import { checkRootOwns, repairOwners } from '../install/root-owned.ts';
import { checkedShell } from '../install/run.ts';
import {
  type InstalledFile,
  type SyncConfig,
  RUN_DURATION,
  pathHiddenByPrivateTmp,
  serviceFiles,
  type ServiceConfig,
  type SchedulerKind,
} from '../install/service-files.ts';
import {
  assertSyncAccess,
  installedSyncFiles,
  planSync,
  removeSync,
  scheduledInventory,
  SYNC_TIMER,
  trySync,
} from '../install/sync-schedule.ts';
import { isSystemdRunning, TIMER_UNIT } from '../install/systemd.ts';
import { createServiceUser, SERVICE_USER, userId, userName } from '../install/users.ts';
import { installWrapper } from '../install/wrapper.ts';
import { localHostName } from './init/connect/local-node.ts';
import { installOnOtherNodes } from './other-nodes.ts';
import { rootShellWarnings } from './root-shell-warning.ts';
import { kindOf } from './service-kind.ts';

interface InstallArgs extends CommonArgs {
  readonly systemd: boolean;
  readonly cron: boolean;
  readonly dir: string | undefined;
  readonly user: string | undefined;
  readonly every: string | undefined;
  readonly sync?: boolean | undefined;
  readonly allNodes?: boolean | undefined;
  readonly print: boolean;
}

interface InstallPlan {
  readonly kind: SchedulerKind;
  readonly dir: string;
  /** `dir` is the scheduler's own directory, so the service is started. */
  readonly own: boolean;
  readonly inventory: Inventory;
  readonly job: ServiceConfig;
  readonly sync: SyncConfig | null;
  readonly files: readonly InstalledFile[];
  /** A flag or the environment names the state directory. */
  readonly isNamed: boolean;
  /** The owner's cron files that the service replaces. */
  readonly replaced: readonly string[];
}

export async function runInstall(args: InstallArgs, invocation: Invocation): Promise<ExitCode> {
  const { io } = invocation;
  const plan = await planInstall(args, invocation);
  const { kind, dir, own, job, sync, files } = plan;
  const hidden = pathHiddenByPrivateTmp(kind, job);
  const why = `the service would not see ${hidden ?? ''}, because it has a private /tmp`;
  if (args.print) {
    if (hidden !== null) printWarnings(io, [`${why}; these files cannot be installed`]);
    for (const { name, text } of files) io.out(`# ${dir}/${name}\n${withManagedHeader(text)}`);
    return EXIT.ok;
  }
  if (hidden !== null)
    throw new InputError(why, {
      hint: 'use a directory outside /tmp and /var/tmp, such as /var/lib/proxwarden',
    });
  const tell = (text: string): void => {
    if (!args.json) printOut(io, text);
  };
  const isShared = isSharedInventory(job.inventory);
  const written = await writeService(plan, invocation, tell);
  if (written.length > 0 && !isShared && (plan.isNamed || job.state !== realPath(stateDir(args, invocation))))
    tell(`when you run commands manually, add --state ${shellWord(job.state)}`);
  if (own && isShared) await joinNodes(job, invocation);
  if (own) await verifyService(plan, invocation, tell);
  // A merge must reach the cluster whichever node is down.
  if (own && isShared && (args.allNodes ?? args.sync !== undefined))
    await installOnOtherNodes(job, sync !== null, invocation);
  if (args.json) io.out(toJson({ kind, dir, written, user: job.user }));
  return EXIT.ok;
}

async function planInstall(args: InstallArgs, invocation: Invocation): Promise<InstallPlan> {
  const { io, runtime } = invocation;
  const own = args.dir === undefined;
  const wanted = inventoryDir(args, invocation);
  const isShared = isSharedInventory(wanted);
  if (args.allNodes === true && !(own && isShared))
    throw new InputError('--all-nodes needs the inventory that all nodes share, and no --dir', {
      hint: 'run `proxwarden init --all-nodes` as root on a node',
    });
  const replaced = own && isShared ? manualCronFiles() : [];
  const kind = replaced.length > 0 && !args.cron && isSystemdRunning() ? 'systemd' : kindOf(args);
  const dir = args.dir ?? SERVICE_DIRS[kind];
  const isRoot = process.geteuid?.() === 0;
  if (own && !args.print && !isRoot)
    throw new InputError(`only root may write to ${dir}`, { hint: 'run the command with sudo' });
  // A repeated `install` keeps the installed scheduler kind and settings.
  const there = replaced.length > 0 ? null : readInstalledSettings(dir, kind);
  if ((own || wanted === SYSTEM_DIRS.inventory) && !args.print && isRoot)
    for (const user of new Set([SERVICE_USER, there?.user ?? SERVICE_USER]))
      printWarnings(io, await repairOwners(runtime, user));
  const inventory = await openInventory(args, invocation);
  const every = paceToInstall(args.every, there?.every, inventory);
  const isNamed = args.state !== undefined || runtime.env['PROXWARDEN_STATE'] !== undefined;
  const kept = isShared ? ALL_NODES_DIRS.state : isNamed ? undefined : there?.state;
  const users = { named: args.user, installed: there?.user };
  const job = { ...(await jobOf(users, kept ?? stateDir(args, invocation), invocation, inventory)), every };
  const wantsSync =
    args.sync ?? localPartOf(scheduledInventory(dir, kind) ?? '') === localPartOf(inventory.dir);
  const sync = wantsSync ? await planSync(runtime, inventory.dir, dir, kind) : null;
  const files = serviceFiles(kind, job, sync);
  // The node that installs the others has given these warnings.
  if (sync !== null && args.sync === true && args.allNodes !== false)
    printWarnings(io, [sync.warning, ...rootShellWarnings(inventory)]);
  printWarnings(io, lateness(inventory, every));
  return { kind, dir, own, inventory, job, sync, files, isNamed, replaced };
}

/** Returns the names of the files that were written. */
async function writeService(
  plan: InstallPlan,
  invocation: Invocation,
  tell: (text: string) => void,
): Promise<string[]> {
  const { kind, dir, own, inventory, job, sync, files, replaced } = plan;
  const { io, runtime } = invocation;
  if (own) refuseBoth(kind, replaced);
  const stale = files.filter(
    (file) => replaced.includes(`${dir}/${file.name}`) || managedFileStatus(dir, file) !== 'same',
  );
  const removed = sync === null ? installedSyncFiles(dir, kind) : [];
  await prepareAccess(plan, invocation);
  for (const file of replaced) printWarnings(io, [disableCronFile(file)]);
  for (const file of stale) writeManagedFile(dir, file);
  const missing = own ? installWrapper(job) : null;
  if (missing !== null) printWarnings(io, [missing]);
  const isLive = kind === 'systemd' && own && isSystemdRunning();
  const timers = sync === null ? [TIMER_UNIT] : [TIMER_UNIT, SYNC_TIMER];
  if (sync === null) await removeSync(runtime, dir, kind, isLive);
  if (isLive) {
    const $ = checkedShell(runtime);
    if (stale.length > 0) await $`systemctl daemon-reload`;
    // This also starts a timer that was stopped manually.
    await $`systemctl enable --now ${timers}`;
  }
  const { variables } = secretLocations(inventory);
  if (variables.length > 0)
    printWarnings(io, [
      kind === 'systemd'
        ? `the inventory reads ${variables.join(', ')} from the environment; add NAME=value lines to ${ENVIRONMENT_FILE} (mode 600)`
        : `the inventory reads ${variables.join(', ')} from the environment, which cron does not provide; use file:PATH instead`,
    ]);
  if (removed.length > 0) tell('sync is no longer scheduled');
  if (stale.length + removed.length === 0) tell(`already installed in ${dir}; nothing to change`);
  if (stale.length > 0) {
    tell(
      `wrote ${listed(stale.map(({ name }) => `${dir}/${name}`))}; the service polls every ${job.every ?? 'minute'} as user ${job.user}`,
    );
    if (sync !== null) tell(`sync runs every minute as user ${sync.owner}`);
    if (kind === 'systemd' && !own)
      tell(
        `to start the service, run: systemctl daemon-reload && systemctl enable --now ${timers.join(' ')}`,
      );
  }
  return stale.map(({ name }) => name);
}

async function prepareAccess(
  { own, inventory, job, sync, isNamed }: InstallPlan,
  { io, runtime }: Invocation,
): Promise<void> {
  const uid = await idOf(runtime, job.user, own);
  if (uid !== 0) assertFilesExist(job);
  if (sync !== null) {
    await assertSyncAccess(runtime, job, sync);
    for (const path of [...secretLocations(inventory).secretFiles, ENVIRONMENT_FILE, job.state])
      keepOutOfGit(path);
  }
  if (process.geteuid?.() === 0) {
    const loaded = [
      job.node,
      job.program,
      ENVIRONMENT_FILE,
      ...inventory.files,
      ...inventoryPrograms(inventory),
    ];
    printWarnings(
      io,
      await checkRootOwns(runtime, loaded, { isScheduled: uid === 0 || sync?.owner === 'root' }),
    );
    if (uid !== 0) {
      await shareFiles(runtime, job.user, inventory);
      await assertReadAccess(runtime, { ...job, reads: [...job.reads, ...inventory.files] });
    }
  }
  // Nothing may be created below the mount point while pmxcfs is stopped.
  if (isOnClusterFs(job.state)) assertQuorum();
  await ensureWriteAccess(runtime, job, { uid, isUsual: !isNamed });
}

/** Installs this node's boot hold, and makes the other nodes expect its polls. */
async function joinNodes({ state }: ServiceConfig, { runtime }: Invocation): Promise<void> {
  await checkedShell(runtime)`sh -c ${installHoldCommand()}`;
  await registerNode(openState(state, runtime), localHostName(runtime), runtime.clock.now());
}

async function verifyService(
  { kind, job, sync }: InstallPlan,
  { io, runtime, signal }: Invocation,
  tell: (text: string) => void,
): Promise<void> {
  if (kind === 'systemd' && !isSystemdRunning())
    throw new FailedError('the service is installed, but was not started because systemd is not running', {
      hint: 'to use cron instead, run `proxwarden uninstall --systemd`, then `proxwarden install --cron`',
    });
  if (sync !== null) printWarnings(io, await trySync(job, sync));
  await awaitFirstPoll(kind, job.state, runtime, signal);
  tell('the service is running, and has completed a poll');
  if (kind === 'systemd') tell('to follow its log, run: journalctl -u proxwarden -f');
}

/** The user's uid. Creates the default service user if it is missing. Throws InputError. */
async function idOf(runtime: Runtime, user: string, own: boolean): Promise<number> {
  const there = await userId(runtime, user);
  if (there !== null) return there;
  if (user === SERVICE_USER && own) await createServiceUser(runtime);
  const made = await userId(runtime, user);
  if (made === null)
    throw new InputError(`the user ${user} does not exist on this host`, {
      hint: 'choose another user with --user',
    });
  return made;
}

/**
 * The poll interval within each minute, such as `10s`; null: once a minute. An installed service keeps its interval.
 * Throws InputError.
 */
function paceToInstall(
  flag: string | undefined,
  installed: string | null | undefined,
  inventory: Inventory,
): string | null {
  if (flag === undefined && installed !== undefined) return installed;
  if (flag !== undefined && parseDurationFlag('--every', flag) === MINUTE_MS) return null;
  const pace =
    flag === undefined
      ? scheduleFromIntervals(RUN_DURATION, inventory)
      : parseSchedule({ for: RUN_DURATION, every: flag });
  return pace === null ? null : (flag ?? `${Math.ceil(pace.everyMs / 1000)}s`);
}

/** Warns about an `interval` in the inventory that this timer does not meet. */
function lateness({ guests }: Inventory, every: string | null): string[] {
  const everyMs = every === null ? MINUTE_MS : parseDuration(every);
  const late = Object.values(guests)
    .filter((c) => c.mode === 'protect')
    .flatMap((c) => slowPollingWarning(c, everyMs) ?? []);
  return late
    .slice(0, 1)
    .map((text) => `${text}; to poll more often, run \`proxwarden install --every 10s\``);
}

async function jobOf(
  { named, installed }: Readonly<Record<'named' | 'installed', string | undefined>>,
  state: string,
  invocation: Invocation,
  inventory: Inventory,
): Promise<Omit<ServiceConfig, 'every'>> {
  if (named !== undefined && !/^[a-z_][a-z0-9_-]{0,31}$/.test(named))
    throw new InputError(`${named.slice(0, 40)} is not a valid user name`);
  const program = realpathSync(process.argv[1] ?? '');
  if (!program.endsWith('.js') && !program.endsWith('.mjs'))
    throw new InputError('only the built command can be installed', {
      hint: 'run `npm run build`, then `node dist/proxwarden.js install`',
    });
  const hooks = allowedPrograms(invocation.runtime.env);
  const place = stateLocation(state);
  const confined = !hasLocalShell(inventory);
  // Only root can use pct and the cluster's file system.
  const needsRoot = !confined || isOnClusterFs(place.dir);
  if (needsRoot && (named ?? 'root') !== 'root')
    throw new InputError(`only root can use ${confined ? place.dir : '`shell: local`'}`, {
      hint: 'run the command without --user',
    });
  const owner = directoryOwner(place.dir);
  const usual = owner === null ? null : await userName(invocation.runtime, owner.uid);
  return {
    user: needsRoot ? 'root' : (named ?? installed ?? usual ?? SERVICE_USER),
    node: process.execPath,
    program,
    inventory: inventory.dir,
    state: place.dir,
    writes: [...new Set([place.dir, place.local])],
    confined,
    allowedHooks: hooks.join(':'),
    reads: [...secretLocations(inventory).files, ...hooks],
  };
}

/** Refuses to install a second kind of scheduler. Running both would be harmless, but is never intended. */
function refuseBoth(kind: SchedulerKind, replaced: readonly string[]): void {
  const other: SchedulerKind = kind === 'systemd' ? 'cron' : 'systemd';
  for (const path of other === 'cron' ? ['/etc/cron.d/proxwarden'] : [`/etc/systemd/system/${TIMER_UNIT}`])
    if (!replaced.includes(path) && lstatSync(path, { throwIfNoEntry: false }) !== undefined)
      throw new InputError(`ProxWarden is already installed for ${other} (${path})`, {
        hint: `run \`proxwarden uninstall --${other}\` first`,
      });
}
