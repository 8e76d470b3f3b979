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
import type { Clock } from '../../util/clock.ts';
import { LockedError } from '../../util/errors.ts';
import { CLUSTER_FS } from '../directory/pmxcfs.ts';
import { errnoOf, fileFailure } from '../durable.ts';
import type { BusyLock, HeldLock, Lock } from './types.ts';

/** After this time pmxcfs gives the lock to others. The holder changes nothing more after half of it. */
const EXPIRY_MS = 120_000;
const SAFE_HOLD_MS = EXPIRY_MS / 2;
/** How often we ask whether the lock has expired, which sends a message to all nodes. Looking whether it exists sends none. */
const EXPIRY_REQUEST_MS = 1_000;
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
  requestExpiry: (path: string) => void = askForExpiry,
): Lock {
  let asked = 0;
  let polls = 0;
  return {
    pollMs: POLL_MS,
    timeoutMs: 30_000,
    tryAcquire() {
      polls += 1;
      const takenAt = clock.now();
      try {
        if (createLockDirectory(path)) return heldLock(path, clock, takenAt);
        if (polls * POLL_MS - asked >= EXPIRY_REQUEST_MS) {
          asked = polls * POLL_MS;
          requestExpiry(path);
        }
      } catch (error) {
        throw fileFailure(path, `take the lock ${path}`, error);
      }
      return busyLock(path);
    },
  };
}

/** Makes the lock's folder. False: it exists. */
function createLockDirectory(path: string): boolean {
  const made = tryMkdir(path);
  if (made !== null) return made;
  // Nothing has ever been locked in this cluster.
  tryMkdir(dirname(path));
  return tryMkdir(path) ?? false;
}

/** Makes the folder. False: it exists; null: its parent doesn't. */
function tryMkdir(path: string): boolean | null {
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

function heldLock(path: string, clock: Pick<Clock, 'now'>, takenAt: number): HeldLock {
  const made = createdAt(path);
  const assertHeld = (): void => {
    const age = clock.now() - takenAt;
    // After the clock has gone back, it doesn't say how old the lock is.
    if (age >= 0 && age < SAFE_HOLD_MS && made !== undefined && createdAt(path) === made) return;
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

function createdAt(path: string): number | undefined {
  try {
    return lstatSync(path, { throwIfNoEntry: false })?.mtimeMs;
  } catch (error) {
    throw fileFailure(path, `look at the lock ${path}`, error);
  }
}

function busyLock(path: string): BusyLock {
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
