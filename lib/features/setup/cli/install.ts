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
import { allowedPrograms } from '../../../inventory/resolve/programs.ts';
import { secretLocations } from '../../../inventory/secret-locations.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import { hasLocalShell } from '../../../model/inventory/local-shell.ts';
import type { Runtime } from '../../../model/runtime.ts';
import { stateLocation } from '../../../state/directory/location.ts';
import { directoryOwner } from '../../../state/directory/owner.ts';
import { isOnClusterFs } from '../../../state/directory/pmxcfs.ts';
import { ENVIRONMENT_FILE, SERVICE_DIRS } from '../../../system/service-paths.ts';
import { toJson } from '../../../tell/formats/json.ts';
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
import { checkRootOwns, repairOwners } from '../install/root-owned.ts';
import { checkedShell } from '../install/run.ts';
import {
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
import { rootShellWarnings } from './root-shell-warning.ts';
import { kindOf } from './service-kind.ts';

interface InstallArgs extends CommonArgs {
  readonly systemd: boolean;
  readonly cron: boolean;
  readonly dir: string | undefined;
  readonly user: string | undefined;
  readonly every: string | undefined;
  readonly sync?: boolean | undefined;
  readonly print: boolean;
}

export async function runInstall(args: InstallArgs, invocation: Invocation): Promise<ExitCode> {
  const { io, runtime } = invocation;
  const kind = kindOf(args);
  const own = args.dir === undefined;
  if (own && !args.print && process.geteuid?.() !== 0)
    throw new InputError(`only root may write to ${SERVICE_DIRS[kind]}`, {
      hint: 'run the command with sudo',
    });
  const dir = args.dir ?? SERVICE_DIRS[kind];
  // A repeated `install` keeps the installed scheduler kind and settings.
  const there = readInstalledSettings(dir, kind);
  const isSystemWide = own || inventoryDir(args, invocation) === SYSTEM_DIRS.inventory;
  if (isSystemWide && !args.print && process.geteuid?.() === 0)
    for (const user of new Set([SERVICE_USER, there?.user ?? SERVICE_USER]))
      printWarnings(io, await repairOwners(runtime, user));
  const inventory = await openInventory(args, invocation);
  const every = paceToInstall(args.every, there?.every, inventory);
  const isNamed = args.state !== undefined || runtime.env['PROXWARDEN_STATE'] !== undefined;
  const here = stateDir(args, invocation);
  const state = isNamed ? here : (there?.state ?? here);
  const job = {
    ...(await jobOf({ named: args.user, installed: there?.user }, state, invocation, inventory)),
    every,
  };
  const wantsSync = args.sync ?? scheduledInventory(dir, kind) === inventory.dir;
  const sync = wantsSync ? await planSync(runtime, inventory.dir, dir, kind) : null;
  const files = serviceFiles(kind, job, sync);
  if (sync !== null && args.sync === true) printWarnings(io, [sync.warning, ...rootShellWarnings(inventory)]);
  printWarnings(io, lateness(inventory, every));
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
  if (own) refuseBoth(kind);
  const stale = files.filter((file) => managedFileStatus(dir, file) !== 'same');
  const removed = sync === null ? installedSyncFiles(dir, kind) : [];
  const { variables, secretFiles } = secretLocations(inventory);
  const uid = await idOf(runtime, job.user, own);
  if (uid !== 0) assertFilesExist(job);
  if (sync !== null) {
    await assertSyncAccess(runtime, job, sync);
    for (const path of [...secretFiles, ENVIRONMENT_FILE, job.state]) keepOutOfGit(path);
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
  await ensureWriteAccess(runtime, job, { uid, isUsual: !isNamed });
  for (const file of stale) writeManagedFile(dir, file);
  if (own) {
    const missing = installWrapper(job);
    if (missing !== null) printWarnings(io, [missing]);
  }
  const isLive = kind === 'systemd' && own && isSystemdRunning();
  const timers = sync === null ? [TIMER_UNIT] : [TIMER_UNIT, SYNC_TIMER];
  if (sync === null) await removeSync(runtime, dir, kind, isLive);
  if (isLive) {
    const $ = checkedShell(runtime);
    if (stale.length > 0) await $`systemctl daemon-reload`;
    // This also starts a timer that was stopped manually.
    await $`systemctl enable --now ${timers}`;
  }
  if (variables.length > 0)
    printWarnings(io, [
      kind === 'systemd'
        ? `the inventory reads ${variables.join(', ')} from the environment; add NAME=value lines to ${ENVIRONMENT_FILE} (mode 600)`
        : `the inventory reads ${variables.join(', ')} from the environment, which cron does not provide; use file:PATH instead`,
    ]);
  const tell = (text: string): void => {
    if (!args.json) printOut(io, text);
  };
  if (removed.length > 0) tell('sync is no longer scheduled');
  if (stale.length + removed.length === 0) tell(`already installed in ${dir}; nothing to change`);
  if (stale.length > 0) {
    tell(
      `wrote ${listed(stale.map(({ name }) => `${dir}/${name}`))}; the service polls every ${every ?? 'minute'} as user ${job.user}`,
    );
    if (sync !== null) tell(`sync runs every minute as user ${sync.owner}`);
    if (kind === 'systemd' && !own)
      tell(
        `to start the service, run: systemctl daemon-reload && systemctl enable --now ${timers.join(' ')}`,
      );
    if (isNamed || state !== here)
      tell(`when you run commands manually, add --state ${shellWord(job.state)}`);
  }
  if (own) {
    if (kind === 'systemd' && !isSystemdRunning())
      throw new FailedError('the service is installed, but was not started because systemd is not running', {
        hint: 'to use cron instead, run `proxwarden uninstall --systemd`, then `proxwarden install --cron`',
      });
    if (sync !== null) printWarnings(io, await trySync(job, sync));
    await awaitFirstPoll(kind, job.state, runtime, invocation.signal);
    tell('the service is running, and has completed a poll');
    if (kind === 'systemd') tell('to follow its log, run: journalctl -u proxwarden -f');
  }
  if (args.json) io.out(toJson({ kind, dir, written: stale.map(({ name }) => name), user: job.user }));
  return EXIT.ok;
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
function refuseBoth(kind: SchedulerKind): void {
  const other: SchedulerKind = kind === 'systemd' ? 'cron' : 'systemd';
  for (const path of other === 'cron' ? ['/etc/cron.d/proxwarden'] : [`/etc/systemd/system/${TIMER_UNIT}`])
    if (lstatSync(path, { throwIfNoEntry: false }) !== undefined)
      throw new InputError(`ProxWarden is already installed for ${other} (${path})`, {
        hint: `run \`proxwarden uninstall --${other}\` first`,
      });
}
