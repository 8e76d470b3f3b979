/** Finds out what fills a system disk that nears its reserve, for its alert. */

import type { FinishedRun } from '../../../cli/run/housekeeping.ts';
import type { Session } from '../../../cli/session.ts';
import { freeingAdvice } from '../../../decide/backups/archive-space.ts';
import { tightDisks, type TightDisk } from '../../../decide/backups/tight-disks.ts';
import { nodeOfHost } from '../../../model/cluster/node-key.ts';
import { readDiskArchives } from '../../../observe/backups/disk-archives.ts';
import { installedNodes } from '../../../state/installed-nodes.ts';
import { hostOf } from '../../../tell/notify/send-alerts.ts';
import { textOf } from '../../../util/advice.ts';
import { orUnknown } from '../../../util/errors.ts';
import { getOwn } from '../../../util/lists.ts';
import { listed } from '../../../util/text.ts';
import { HOUR_MS } from '../../../util/units.ts';

export async function explainTightDisks(session: Session, run: FinishedRun): Promise<void> {
  const { inventory, state, runtime } = session;
  const now = runtime.clock.now();
  for (const view of Object.values(run.observation.clusters))
    for (const disk of view.quorate ? tightDisks(inventory, view, run.state) : []) {
      const { node, key } = disk;
      if (node !== nodeOfHost(hostOf(runtime)) && installedNodes(run.state).includes(node)) continue;
      if (Math.abs(now - (getOwn(run.state.diskAdvice ?? {}, key)?.at ?? 0)) < HOUR_MS) continue;
      const next = await adviceFor(session, view.cluster, disk);
      await state.update((s) => {
        s.diskAdvice = { ...s.diskAdvice, [key]: { at: now, next } };
      });
    }
}

async function adviceFor(
  { apis, inventory, signal }: Session,
  cluster: string,
  disk: TightDisk,
): Promise<string> {
  const { node, missing } = disk;
  const api = apis.get(cluster);
  const guests = Object.values(inventory.guests).filter((guest) => guest.cluster === cluster);
  const { spare, storages } = await readDiskArchives(api, guests, disk, signal);
  // Unread jobs are only missing from the advice.
  const jobs = ((api && (await orUnknown(api.inspect.backupJobs({ signal }), signal))) ?? []).filter(
    (job) => job.enabled && (job.node ?? node) === node && storages.includes(job.storage ?? ''),
  );
  const advice = freeingAdvice(node, missing, spare);
  return jobs.length === 0
    ? textOf(advice)
    : `${textOf(advice)}. The backup job ${listed(jobs.map(({ id }) => id))} writes to that disk, and ignores the reserve; once all nodes are online, \`proxwarden init\` offers to replace it`;
}
