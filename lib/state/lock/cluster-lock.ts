/**
 * The lock of a state folder on pmxcfs: the cluster's own, as PVE::Cluster's cfs_lock takes it. It is a folder in `priv/lock`:
 * `mkdir` is a mutex of all nodes (measured), and fails without quorum. Nobody can tell whether its holder lives. Instead
 * pmxcfs removes such a folder 120 s after it was made, when somebody asks for that (`utime(0, 0)`), by its own measure of
 * time, so no node's clock matters. Therefore:
 *
 * - The holder is killed, or its node dies: others get the lock two minutes later.
 * - The holder wakes up late, or its writes were held up: it has only half of that time. Its new file replaces the old
 *   one (a rename) only if the lock is younger than that, and still the folder that it has made.
 * - It doesn't release a lock that may be another's by now.
 * - Membership changes: pmxcfs holds up each write for some 8 s, `mkdir` too. So waits for others are longer than
 *   elsewhere.
 */
import { lstatSync, mkdirSync, rmdirSync, utimesSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Clock } from '../../clock.ts';
import { LockedError } from '../../errors.ts';
import { CLUSTER_FS } from '../folder/pmxcfs.ts';
import { errnoOf, fileFailure } from '../durable.ts';
import type { Busy, Held, Lock } from './held.ts';

/** After this time pmxcfs gives the lock to others. The holder changes nothing more after half of it. */
const EXPIRY_MS = 120_000;
const MINE_MS = EXPIRY_MS / 2;
/** How often we ask whether the lock has expired, which sends a message to all nodes. Looking whether it exists sends none. */
const ASK_MS = 1_000;
const POLL_MS = 100;

/** The lock of the state folder `dir` on pmxcfs. */
export function clusterLock(dir: string, clock: Pick<Clock, 'now'>): Lock {
  const name = dir.slice(CLUSTER_FS.length + 1).replaceAll('/', '-');
  return lockAt(`${CLUSTER_FS}/priv/lock/${name}`, clock);
}

/** The same for any path. `ask`: asks pmxcfs to remove an expired lock; an ordinary file system can't do that. */
export function lockAt(
  path: string,
  clock: Pick<Clock, 'now'>,
  ask: (path: string) => void = askForExpiry,
): Lock {
  let asked = 0;
  let polls = 0;
  return {
    pollMs: POLL_MS,
    timeoutMs: 30_000,
    tryTake() {
      polls += 1;
      const takenAt = clock.now();
      try {
        if (make(path)) return held(path, clock, takenAt);
        if (polls * POLL_MS - asked >= ASK_MS) {
          asked = polls * POLL_MS;
          ask(path);
        }
      } catch (error) {
        throw fileFailure(path, `take the lock ${path}`, error);
      }
      return busy(path);
    },
  };
}

/** Makes the lock's folder. False: it exists. */
function make(path: string): boolean {
  const made = makeHere(path);
  if (made !== null) return made;
  // Nothing has ever been locked in this cluster.
  makeHere(dirname(path));
  return makeHere(path) ?? false;
}

/** Makes the folder. False: it exists; null: its parent doesn't. */
function makeHere(path: string): boolean | null {
  try {
    mkdirSync(path);
    return true;
  } catch (error) {
    if (errnoOf(error) === 'EEXIST') return false;
    if (errnoOf(error) === 'ENOENT') return null;
    throw error;
  }
}

function askForExpiry(path: string): void {
  try {
    utimesSync(path, 0, 0);
  } catch (error) {
    // The lock is held (EACCES), or gone.
    if (errnoOf(error) !== 'EACCES' && errnoOf(error) !== 'ENOENT') throw error;
  }
}

function held(path: string, clock: Pick<Clock, 'now'>, takenAt: number): Held {
  const made = madeAt(path);
  const assertHeld = (): void => {
    const age = clock.now() - takenAt;
    // After the clock has gone back, it doesn't say how old the lock is.
    if (age >= 0 && age < MINE_MS && made !== undefined && madeAt(path) === made) return;
    throw new LockedError(
      `the lock ${path} has been held for too long (${Math.round(age / 1000)} s), and may be another's by now: nothing was changed`,
      { hint: 'the next run tries again' },
    );
  };
  return {
    mine: true,
    assertHeld,
    release() {
      try {
        assertHeld();
      } catch (error) {
        // The lock expires by itself.
        if (error instanceof LockedError) return;
        throw error;
      }
      try {
        rmdirSync(path);
      } catch (error) {
        throw fileFailure(path, `release the lock ${path}`, error, 'others can go on in two minutes');
      }
    },
  };
}

function madeAt(path: string): number | undefined {
  try {
    return lstatSync(path, { throwIfNoEntry: false })?.mtimeMs;
  } catch (error) {
    throw fileFailure(path, `look at the lock ${path}`, error);
  }
}

function busy(path: string): Busy {
  return {
    mine: false,
    refusal: (waitedMs) =>
      new LockedError(
        `the state folder is locked by another run, here or on another node (${path}, waited ${waitedMs / 1000} s)`,
        {
          hint: 'the next run tries again; a lock whose holder is gone is given up two minutes after it was taken',
        },
      ),
  };
}
