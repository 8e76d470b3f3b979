/** `proxwarden install`: writes the systemd units or the cron file. */
import { lstatSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { paceOf, paceWished } from '../../../cli/repeat.ts';
import type { Invocation } from '../../../cli/command.ts';
import { show, warn } from '../../../cli/print.ts';
import { durationOf } from '../../../cli/until.ts';
import { stateDir, type CommonArgs } from '../../../cli/folders.ts';
import { openInventory } from '../../../cli/session.ts';
import { slowerThanWished } from '../../../decide/health/pace.ts';
import { EXIT, InputError, type ExitCode } from '../../../errors.ts';
import { letRead, letWrite, refuseMissing } from '../../../install/access.ts';
import { installedIn, marked, standingOf, writeMarked } from '../../../install/marked.ts';
import { secretPlaces } from '../../../install/secrets.ts';
import { allowedPrograms } from '../../../inventory/programs.ts';
import { running, trying } from '../../../install/run.ts';
import { systemdRuns, TIMER } from '../../../install/systemd.ts';
import { makeCommand } from '../../../install/command.ts';
import { DEFAULT_DIR } from '../../../install/places.ts';
import { ENVIRONMENT_FILE, FOR, hiddenPath, textsOf, type Job, type Kind } from '../../../install/texts.ts';
import { parseDuration } from '../../../units.ts';
import { makeServiceUser, SERVICE_USER, userId, userName } from '../../../install/users.ts';
import type { Inventory } from '../../../model/inventory.ts';
import type { Runtime } from '../../../model/runtime.ts';
import { ownerOf } from '../../../state/folder/owner.ts';
import { placeOf } from '../../../state/folder/place.ts';
import { isOnClusterFs } from '../../../state/folder/pmxcfs.ts';
import { toJson } from '../../../tell/json.ts';
import { kindOf } from './service-kind.ts';

const MINUTE_MS = 60_000;

interface InstallArgs extends CommonArgs {
  readonly systemd: boolean;
  readonly cron: boolean;
  readonly dir: string | undefined;
  readonly user: string | undefined;
  readonly every: string | undefined;
  readonly print: boolean;
}

export async function runInstall(args: InstallArgs, invocation: Invocation): Promise<ExitCode> {
  const { io, runtime } = invocation;
  const kind = kindOf(args);
  const own = args.dir === undefined;
  if (own && !args.print && process.geteuid?.() !== 0)
    throw new InputError(`only root may write to ${DEFAULT_DIR[kind]}`, { hint: 'put sudo before it' });
  const inventory = await openInventory(args, invocation);
  const dir = args.dir ?? DEFAULT_DIR[kind];
  // A repeated `install` keeps the present kind and settings.
  const there = installedIn(dir, kind);
  const every = paceToInstall(args.every, there?.every, inventory);
  const isNamed = args.state !== undefined || runtime.env['PROXWARDEN_STATE'] !== undefined;
  const here = stateDir(args, invocation);
  const state = isNamed ? here : (there?.state ?? here);
  const job = { ...(await jobOf(args.user ?? there?.user, state, invocation, inventory)), every };
  const files = textsOf(kind, job);
  warn(io, lateness(inventory, every));
  const hidden = hiddenPath(kind, job);
  const why = `the service would not see ${hidden ?? ''}, since it has a /tmp of its own`;
  if (args.print) {
    if (hidden !== null) warn(io, [`${why}: this can be printed, but not installed`]);
    for (const { name, text } of files) io.out(`# ${dir}/${name}\n${marked(text)}`);
    return EXIT.ok;
  }
  if (hidden !== null)
    throw new InputError(why, { hint: 'use folders elsewhere, such as /var/lib/proxwarden' });
  if (own) refuseBoth(kind);
  const stale = files.filter((file) => standingOf(dir, file) !== 'same');
  const { variables } = secretPlaces(inventory);
  const uid = await idOf(runtime, job.user, own);
  if (uid !== 0) refuseMissing(job);
  await letRead(runtime, job);
  await letWrite(runtime, job, { uid, isUsual: !isNamed });
  for (const file of stale) writeMarked(dir, file);
  if (own) {
    const missing = makeCommand(job);
    if (missing !== null) warn(io, [missing]);
    // The machine that packed this may have another Node, whose compiled code is of no use here.
    await trying(runtime)`${job.node} ${join(dirname(job.program), 'code-cache.mjs')}`;
  }
  if (kind === 'systemd' && own && systemdRuns()) {
    const $ = running(runtime);
    if (stale.length > 0) await $`systemctl daemon-reload`;
    // This also starts a timer that somebody has stopped.
    await $`systemctl enable --now ${TIMER}`;
  }
  if (variables.length > 0)
    warn(io, [
      kind === 'systemd'
        ? `the inventory names ${variables.join(', ')}: put NAME=value lines into ${ENVIRONMENT_FILE}, mode 600`
        : `the inventory names ${variables.join(', ')}, which cron does not have: use file:PATH instead`,
    ]);
  const told = { kind, dir, written: stale.map(({ name }) => name), user: job.user };
  if (args.json) io.out(toJson(told));
  else if (stale.length === 0) show(io, `installed already in ${dir}: nothing to change`);
  else {
    show(
      io,
      `${stale.map(({ name }) => `${dir}/${name}`).join(' and ')} written; it looks every ${every ?? 'minute'} as ${job.user}`,
    );
    if (kind === 'systemd')
      show(
        io,
        own && systemdRuns()
          ? `see it with: journalctl -u proxwarden -f`
          : `then: systemctl daemon-reload && systemctl enable --now ${TIMER}`,
      );
    if (isNamed || state !== here) show(io, `by hand, name the same state: --state ${job.state}`);
  }
  return EXIT.ok;
}

/** The user's number. The usual user is made if it is missing. Throws InputError. */
async function idOf(runtime: Runtime, user: string, own: boolean): Promise<number> {
  const there = await userId(runtime, user);
  if (there !== null) return there;
  if (user === SERVICE_USER && own) await makeServiceUser(runtime);
  const made = await userId(runtime, user);
  if (made === null)
    throw new InputError(`there is no user ${user} on this machine`, { hint: 'name another with --user' });
  return made;
}

/** How often the service should look within each minute, `10s`; null: once. An installed service keeps its pace. Throws InputError. */
function paceToInstall(
  flag: string | undefined,
  installed: string | null | undefined,
  inventory: Inventory,
): string | null {
  if (flag === undefined && installed !== undefined) return installed;
  if (flag !== undefined && durationOf('--every', flag) === MINUTE_MS) return null;
  const pace = flag === undefined ? paceWished(FOR, inventory) : paceOf({ for: FOR, every: flag });
  return pace === null ? null : (flag ?? `${Math.ceil(pace.everyMs / 1000)}s`);
}

/** Warns about an `interval` in the inventory that this timer does not meet. */
function lateness({ containers }: Inventory, every: string | null): string[] {
  const everyMs = every === null ? MINUTE_MS : parseDuration(every);
  const late = Object.values(containers)
    .filter((c) => c.mode === 'protect')
    .flatMap((c) => slowerThanWished(c, everyMs) ?? []);
  return late.slice(0, 1).map((text) => `${text}; \`install --every 10s\` looks more often`);
}

async function jobOf(
  named: string | undefined,
  state: string,
  invocation: Invocation,
  inventory: Inventory,
): Promise<Omit<Job, 'every'>> {
  if (named !== undefined && !/^[a-z_][a-z0-9_-]{0,31}$/.test(named))
    throw new InputError(`${named.slice(0, 40)} is not the name of a user`);
  const program = realpathSync(process.argv[1] ?? '');
  if (!program.endsWith('.js') && !program.endsWith('.mjs'))
    throw new InputError('only the built command can be installed', {
      hint: 'npm run build, then node dist/proxwarden.js install …',
    });
  const hooks = allowedPrograms(invocation.runtime.env);
  const place = placeOf(state);
  const confined = !Object.values(inventory.clusters).some(({ shell }) => shell?.kind === 'local');
  // Only root can use pct and the cluster's file system.
  const needsRoot = !confined || isOnClusterFs(place.dir);
  const owner = ownerOf(place.dir);
  const usual = owner === null ? null : await userName(invocation.runtime, owner.uid);
  return {
    user: named ?? (needsRoot ? 'root' : (usual ?? SERVICE_USER)),
    node: process.execPath,
    program,
    inventory: inventory.dir,
    state: place.dir,
    writes: [...new Set([place.dir, place.local])],
    confined,
    allowedHooks: hooks.join(':'),
    reads: [...secretPlaces(inventory).files, ...hooks],
  };
}

/** Refuses a second kind of service. Two of them that run every minute would do no harm, but nobody wants that. */
function refuseBoth(kind: Kind): void {
  const other: Kind = kind === 'systemd' ? 'cron' : 'systemd';
  for (const path of other === 'cron' ? ['/etc/cron.d/proxwarden'] : [`/etc/systemd/system/${TIMER}`])
    if (lstatSync(path, { throwIfNoEntry: false }) !== undefined)
      throw new InputError(`it is installed for ${other} already (${path})`, {
        hint: `proxwarden uninstall --${other}`,
      });
}
