/** For `cleanup: 7d`: automatically removes older copies that hold nothing of their own (decide/leftovers/spare.ts). */
import { cleanupPlan, removable, type CleanupPlan } from '../../decide/leftovers/cleanup.ts';
import { copyName } from '../../decide/copies/names.ts';
import { volumeBytes } from '../../model/guest-config.ts';
import { formatSize } from '../../units.ts';
import { LockedError, messageOf, rethrowUnlessStepFailed } from '../../errors.ts';
import type { Container } from '../../model/inventory.ts';
import { whyCopyStays } from '../copy/why-kept.ts';
import type { ActContext } from '../operation/context.ts';
import { cleanUp, lookForCleanup } from './cleanup.ts';

const DAY_MS = 86_400_000;
const MENTION_MS = 30 * DAY_MS;

/**
 * Checks one container per run, and each at most once a day, since this is never urgent. `held`: names of containers that are
 * busy, or that a person holds. People are told of failures, and they are tried again the next day.
 */
export async function removeSpare(context: ActContext, held: (name: string) => boolean): Promise<void> {
  const { inventory, runtime, state, teller } = context;
  const now = runtime.clock.now();
  const { containers } = state.read();
  const due = Object.values(inventory.containers).find(({ name, mode, cleanupMs }) => {
    const record = containers[name];
    if (mode !== 'protect' || cleanupMs == null || record === undefined || record.current === null)
      return false;
    const { current, clearedAt, resting } = record;
    const rested = current.epoch > 0 && now - current.since >= cleanupMs && Object.keys(resting).length > 0;
    return rested && now - (clearedAt ?? 0) >= DAY_MS && record.verdict?.kind === 'healthy' && !held(name);
  });
  if (due === undefined) return;
  await state.update((s) => {
    const record = s.containers[due.name];
    if (record !== undefined) record.clearedAt = now;
  });
  try {
    const plan = await planSpare(context, due);
    const going = removable(plan);
    await mentionKept(context, due, plan);
    if (going.length > 0)
      await cleanUp(context, due, going, {
        reason: 'they hold nothing of their own (cleanup)',
        plan: planSpare,
      });
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
    // Another run is doing it.
    if (error instanceof LockedError) return;
    const text = `its older copies could not be looked after (${messageOf(error)}); tried again tomorrow`;
    teller.tell({ kind: 'note', level: 'warn', container: due.name, text });
  }
}

/** Tells people once in a while which copies only a person may delete, and their size: above all those that a dead node has left. */
async function mentionKept(
  { runtime, state, teller }: ActContext,
  { name }: Container,
  { gates, entries }: CleanupPlan,
): Promise<void> {
  const now = runtime.clock.now();
  const kept = entries.filter((e) => e.stays !== null && e.disks.length > 0);
  const toldAt = state.read().containers[name]?.keptToldAt ?? -Infinity;
  if (kept.length === 0 || gates.some((g) => !g.ok) || now - toldAt < MENTION_MS) return;
  await state.update((s) => {
    const record = s.containers[name];
    if (record !== undefined) record.keptToldAt = now;
  });
  const copies = kept.map(({ old, disks, stays }) => {
    const bytes = volumeBytes({ mounts: [...disks] });
    return `${copyName(old)}${bytes === null ? '' : ` (${formatSize(bytes)})`}: ${stays ?? ''}`;
  });
  const text = `older copies are kept until you delete them: ${copies.join('; ')}. See what is in them with \`proxwarden cleanup ${name} --dry-run\``;
  const title = `${name}: older copies wait for you to delete them`;
  teller.tell({ kind: 'note', level: 'warn', container: name, title, text });
}

/** Plans like `cleanup` by hand, but keeps copies that may hold something of their own. */
async function planSpare(context: ActContext, container: Container): Promise<CleanupPlan> {
  const look = await lookForCleanup(context, container);
  const { gates, entries } = cleanupPlan({ ...look, afterMs: container.cleanupMs ?? undefined });
  const asked = entries.map(async (entry) =>
    entry.stays === null ? { ...entry, stays: await whyCopyStays(context, look, entry.old) } : entry,
  );
  return { gates, entries: await Promise.all(asked) };
}
