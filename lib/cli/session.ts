/** Opens everything that a command works with: inventory, state, API clients, and the teller. */
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { InputError, StateError } from '../errors.ts';
import { openToAll } from '../inventory/files.ts';
import { openRemembered, type Opened } from '../inventory/memo.ts';
import { closest, InventoryError } from '../inventory/problems.ts';
import type { Container, Inventory } from '../model/inventory.ts';
import type { ActContext } from '../act/operation/context.ts';
import { Turns } from '../act/operation/wake-up.ts';
import { withGuests } from '../observe/ask-guests.ts';
import { createSilences } from '../observe/silences.ts';
import { openOperations } from '../state/operations.ts';
import { placeOf } from '../state/folder/place.ts';
import { openState } from '../state/store.ts';
import { isTransition, type Event, type Teller } from '../model/events.ts';
import { createLate } from '../tell/notify/late.ts';
import { createNotifier, type Notifier } from '../tell/notify/notifier.ts';
import { noticeOf } from '../tell/notify/notices.ts';
import { createTeller } from '../tell/teller.ts';
import { openOutbox } from '../tell/notify/outbox.ts';
import type { Invocation } from './command.ts';
import { inventoryDir, stateDir, type CommonArgs } from './folders.ts';
import { lastValid, noteWhenActedOn, type Folders } from './last-valid.ts';
import { connect } from './connect.ts';
import { recordEvents, recordOf } from './record.ts';
import { warn } from './print.ts';
import { plainText } from '../text.ts';
import { own } from '../lists.ts';

/** Loads the inventory, or takes the one that the last command has remembered. Rejects with InventoryError. */
export async function openInventory(args: CommonArgs, invocation: Invocation): Promise<Inventory> {
  const { inventory, keep } = await openKept(args, invocation);
  keep();
  return inventory;
}

/**
 * Opens the inventory for people's brakes, which must work at once: while the files are broken, it uses the last valid ones,
 * with a warning. Rejects with InventoryError if there are none.
 */
export async function openAnyInventory(args: CommonArgs, invocation: Invocation): Promise<Inventory> {
  const { inventory, broken } = await openWhatGoesOn(args, invocation);
  warnOfBroken(broken, invocation);
  return inventory;
}

function warnOfBroken(broken: InventoryError | null, { io }: Invocation): void {
  if (broken !== null) warn(io, [brokenText(broken)]);
}

/** Describes the broken inventory in a sentence, with the place of the first problem. */
export function brokenText({ problems: [first] }: InventoryError): string {
  const where = first === undefined || first.line === 0 ? (first?.file ?? '') : `${first.file}:${first.line}`;
  return `the inventory is broken (${where}): ProxWarden goes by the last valid one`;
}

type GoesOn = Pick<Opened, 'inventory' | 'keep'> & {
  /** Null: the files are valid. */
  readonly broken: InventoryError | null;
  readonly opened: Opened | null;
};

/**
 * The inventory or, while its files are broken, the one that stands in for it. Rejects with InventoryError if there is no last
 * valid one.
 */
export async function openWhatGoesOn(args: CommonArgs, invocation: Invocation): Promise<GoesOn> {
  try {
    const opened = await openKept(args, invocation);
    return { ...opened, broken: null, opened };
  } catch (error) {
    if (!(error instanceof InventoryError)) throw error;
    const last = await lastValid(foldersOf(args, invocation), invocation.runtime).catch((why: unknown) => {
      if (!(why instanceof StateError)) throw why;
      warn(invocation.io, [`what was valid last can't be gone by: ${why.message}`]);
      return null;
    });
    if (last === null || last.withdrawn) throw error;
    return { inventory: last.inventory, keep: () => undefined, broken: error, opened: null };
  }
}

export function foldersOf(args: CommonArgs, invocation: Invocation): Folders {
  return { inventory: inventoryDir(args, invocation), state: stateDir(args, invocation) };
}

/** The bundler fills this in. Sources that Node runs directly have none, and use no inventory cache. */
declare const PROXWARDEN_BUILD: string | undefined;
const BUILD = typeof PROXWARDEN_BUILD === 'string' ? PROXWARDEN_BUILD : null;

function openKept(args: CommonArgs, invocation: Invocation): Promise<Opened> {
  return openRemembered(inventoryDir(args, invocation), {
    env: invocation.runtime.env,
    file: join(placeOf(stateDir(args, invocation)).local, 'inventory.json'),
    build: BUILD,
  });
}

/** Operations that begin within this time share one message. */
const GATHER_MS = 1_000;
/** From this many containers on, saving memory is worth a little more time. */
const LARGE_FLEET = 2_000;
/**
 * By default V8 lets the heap grow to four times the memory in use before it collects garbage. Growing only by a third costs
 * hardly any time.
 */
const SPARING = '--heap-growing-percent=30';

export interface Session extends ActContext {
  readonly args: CommonArgs;
  readonly invocation: Invocation;
  /** Sends messages to the people that the inventory names. */
  readonly notifier: Notifier;
  /** The problems with the inventory's files, if the last valid ones stand in for them; null: there are none. */
  readonly broken: InventoryError | null;
  /** Notes that a whole run has acted on this inventory; returns why that was impossible. */
  noteActedOn(): Promise<string[]>;
  close(): Promise<void>;
}

/**
 * Opens everything, for commands that talk to clusters. Throws InputError for a bad inventory or an unreadable token.
 * `lenient`: opens the session without any token, too, and then every cluster refuses. `despiteBroken`: while the inventory's
 * files are broken, uses the last valid ones.
 */
export async function openSession(
  args: CommonArgs,
  invocation: Invocation,
  options: { steps?: boolean; lenient?: boolean; despiteBroken?: boolean } = {},
): Promise<Session> {
  const { runtime, io, signal } = invocation;
  const { inventory, keep, broken, opened } =
    options.despiteBroken === true
      ? await openWhatGoesOn(args, invocation)
      : { ...(await openKept(args, invocation)), broken: null, opened: null };
  // Runs report the whole problem at their end.
  if (options.steps !== true) warnOfBroken(broken, invocation);
  if (Object.keys(inventory.containers).length >= LARGE_FLEET) setFlagsFromString(SPARING);
  // This is not in openInventory, since a checkout that is only validated may belong to anybody.
  const open = openToAll(inventory.dir);
  if (open !== null)
    throw new InputError(
      `every user of this machine can write ${open.path}, and so say what is run here and where the token goes`,
      { hint: open.fix },
    );
  const noteActedOn =
    opened === null || options.steps !== true || args.dryRun === true
      ? () => Promise.resolve([])
      : noteWhenActedOn(opened, foldersOf(args, invocation));
  const dir = stateDir(args, invocation);
  const state = openState(dir, { clock: runtime.clock });
  state.assertFit();
  state.read();
  if (args.dryRun !== true) keep();
  const operations = openOperations(dir, { clock: runtime.clock, ...runtime.runner });
  const screen = createTeller({
    io,
    clock: runtime.clock,
    level: args.logLevel,
    json: args.json,
    steps: options.steps ?? false,
  });
  const notifier = createNotifier({
    targets: args.dryRun === true ? [] : inventory.notify.to,
    outbox: openOutbox(state.dir, { clock: runtime.clock }),
    runtime,
  });
  const late = createLate(runtime.clock, (notice) => {
    notifier.add([notice]);
    void notifier.flush(signal);
  });
  let warned = false;
  const unrecorded = (text: string): void => {
    if (!warned) screen.tell({ kind: 'note', level: 'warn', container: null, text });
    warned = true;
  };
  const teller: Teller = {
    tell(event: Event) {
      if (isTransition(event)) recordEvents(state.local, [recordOf(event, runtime.clock.now())], unrecorded);
      screen.tell(event);
      const notice = noticeOf(event, runtime.clock.now());
      if (event.kind === 'operation-ended') late.over(event.operation);
      if (notice !== null && event.kind === 'answers') late.hold(event.operation, notice);
      else if (notice !== null) notifier.add([notice]);
      // The start of a failover and urgent alerts are sent at once, since a restore may take hours.
      if (event.kind === 'operation-started' || (event.kind === 'note' && event.urgent === true))
        void runtime.clock.sleep(GATHER_MS, signal).then(
          () => notifier.flush(signal),
          () => undefined,
        );
    },
    end: () => screen.end(),
  };
  const apis = await connect(inventory, invocation, { lenient: options.lenient ?? false });
  const silences = createSilences(runtime.clock, signal);
  for (const text of inventory.warnings) teller.tell({ kind: 'note', level: 'warn', container: null, text });
  return {
    args,
    invocation,
    runtime: withGuests(runtime, { apis, containers: inventory.containers, state }),
    inventory,
    state,
    operations,
    apis,
    teller,
    turns: new Turns(),
    signal,
    silences,
    notifier,
    broken,
    noteActedOn,
    async close() {
      silences.close();
      late.close();
      await teller.end();
      await notifier.flush(signal);
      warn(io, notifier.failures());
      await Promise.all([...apis.values()].map((api) => api.close()));
    },
  };
}

/** The containers that the names and --cluster select. Throws InputError for a name that is not in the inventory. */
export function narrow(
  inventory: Inventory,
  names: readonly string[],
  cluster: string | undefined,
): Set<string> | undefined {
  for (const name of names) containerNamed(inventory, name);
  if (cluster !== undefined && !Object.hasOwn(inventory.clusters, cluster))
    throw new InputError(
      `there is no cluster ${cluster} in the inventory (${Object.keys(inventory.clusters).join(', ')})`,
    );
  if (names.length === 0 && cluster === undefined) return undefined;
  const all = Object.values(inventory.containers).filter(
    (c) => cluster === undefined || c.cluster === cluster,
  );
  return new Set(all.filter((c) => names.length === 0 || names.includes(c.name)).map((c) => c.name));
}

/** The container of that name. Throws InputError with the existing names. */
export function containerNamed(inventory: Inventory, name: string): Container {
  const container = own(inventory.containers, name);
  if (container === undefined) {
    const names = Object.keys(inventory.containers);
    const meant = closest(name, names);
    throw new InputError(
      `there is no ${plainText(name, 80)} in the inventory (${names.join(', ') || 'it has none'})`,
      meant === undefined ? {} : { hint: `did you mean ${meant}?` },
    );
  }
  return container;
}
