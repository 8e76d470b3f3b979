import type { InventoryError } from '../../inventory/problems.ts';
import { openState } from '../../state/store.ts';
import { withdrawnAlert } from '../../tell/notify/broken-inventory.ts';
import { createNotifier } from '../../tell/notify/notifier.ts';
import { openOutbox } from '../../tell/notify/outbox.ts';
import { hostOf, sendInventoryAlerts } from '../../tell/notify/send-alerts.ts';
import { messageOf, ProxwardenError } from '../../util/errors.ts';
import type { Invocation } from '../command.ts';
import { loadFallbackInventory, type RunDirs } from '../last-valid.ts';

/**
 * Reports that the inventory directory is empty or missing. That counts as withdrawing it, so nothing is protected. The
 * cause may also be an unmounted disk, so the last valid inventory's targets are notified once. Returns any errors.
 */
export async function notifyInventoryWithdrawn(
  error: InventoryError,
  folders: RunDirs,
  invocation: Invocation,
): Promise<string[]> {
  try {
    return await sendAlert(error, folders, invocation);
  } catch (why) {
    // The problem with the inventory is more important.
    if (why instanceof ProxwardenError) return [messageOf(why)];
    throw why;
  }
}

async function sendAlert(
  { problems }: InventoryError,
  folders: RunDirs,
  { runtime, signal }: Invocation,
): Promise<string[]> {
  const last = await loadFallbackInventory(folders, runtime);
  if (last?.withdrawn !== true) return [];
  const { inventory } = last;
  const state = openState(folders.state, runtime);
  const outbox = openOutbox(state.dir, runtime);
  const notifier = createNotifier({ targets: inventory.notify.to, outbox, runtime });
  const why = problems.map(({ file, message }) => `${file}: ${message}`).join('; ');
  const stateProblems = await sendInventoryAlerts({ inventory, state, notifier, runtime }, [
    withdrawnAlert(hostOf(runtime), why),
  ]);
  await notifier.flush(signal);
  return [...stateProblems, ...notifier.failures()];
}
