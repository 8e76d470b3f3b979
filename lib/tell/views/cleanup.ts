/** Formats the plan of `cleanup` as text and JSON rows. Pure. */

import { copyKey, copyName } from '../../decide/copies/names.ts';
import { removableEntries, type CleanupPlan } from '../../decide/leftovers/cleanup.ts';
import { lossText, type Loss } from '../../decide/leftovers/unique-data.ts';
import { volumeBytes } from '../../model/cluster/guest-config.ts';
import { storedKind } from '../../model/cluster/guest-kind.ts';
import { forNode, onNode, shellStep } from '../../model/steps/steps.ts';
import { textOf } from '../../util/advice.ts';
import { formatSize } from '../../util/units.ts';
import { table } from '../formats/tables.ts';

export interface CleanupRow {
  readonly copy: string;
  readonly node: string;
  readonly vmid: number;
  /** Absent: a container. */
  readonly type?: 'qemu';
  /** The volids of its disks. */
  readonly disks: readonly string[];
  /** The size of its disks according to the config; null if not specified. */
  readonly bytes: number | null;
  /** Its name in Proxmox VE, and when it last ran. This and the next are null if the copy was not read. */
  readonly about: string | null;
  readonly uniqueData: readonly Loss[] | null;
  readonly remove: boolean;
  /** Why the copy stays; null: it is deleted. */
  readonly why: string | null;
}

/** What happens to a released archive. */
const FATES = {
  pruned: 'any retention of its storage or a backup job then applies, so first recover what you need',
  deleted: 'it is then deleted, so first recover what you need',
  stays: 'it then stays until you delete it',
};

export function cleanupRows(plan: CleanupPlan, only: readonly number[]): CleanupRow[] {
  const toDelete = removableEntries(plan);
  const gate = plan.gates.find((g) => !g.ok);
  return plan.entries.map((entry) => {
    const { old, disks, stays, contents } = entry;
    const chosen = only.length === 0 || only.includes(old.vmid);
    const remove = chosen && toDelete.includes(entry);
    return {
      copy: copyKey(old),
      node: old.node,
      vmid: old.vmid,
      ...storedKind(old),
      disks: disks.map((d) => d.source),
      bytes: volumeBytes({ mounts: [...disks] }),
      about: contents?.about ?? null,
      uniqueData: contents?.unique.map(({ name, what }) => ({ name, what })) ?? null,
      remove,
      why: remove ? null : (stays ?? gate?.evidence ?? 'not selected by --vmid'),
    };
  });
}

/** The table, the gates that apply to all copies, and commands to inspect the disks first. */
export function cleanupText(
  plan: CleanupPlan,
  rows: readonly CleanupRow[],
  {
    columns,
    shown,
    deletesBackups = false,
  }: { readonly columns: number; readonly shown: CleanupPlan['gates']; readonly deletesBackups?: boolean },
  archives: readonly { readonly volid: string; readonly fate: keyof typeof FATES }[] = [],
): string {
  const gates = shown.map(
    ({ gate, ok, evidence, flip }) =>
      `  ${ok ? 'pass' : 'FAIL'}  ${gate.padEnd(7)}  ${evidence}${ok || flip === null ? '' : `\n        to fix: ${textOf(flip)}`}`,
  );
  const gate = plan.gates.find((g) => !g.ok);
  const toDelete = rows.filter((r) => r.remove);
  return [
    ...(rows.length === 0
      ? []
      : [
          table(
            ['COPY', 'SIZE', 'ACTION', 'DISKS'],
            rows.map((r) => [
              copyName(r),
              r.bytes === null ? '-' : formatSize(r.bytes),
              r.remove ? 'delete' : 'keep',
              r.disks.join(' '),
            ]),
            columns,
          ),
        ]),
    ...gates,
    ...rows.flatMap((r) => [
      ...(r.about === null ? [] : [`  ${r.about}`]),
      ...(r.why === null || gate?.evidence === r.why ? [] : [`  keep  ${copyName(r)}: ${r.why}`]),
      ...(r.remove && r.uniqueData !== null && r.uniqueData.length > 0
        ? [`  deleting ${copyName(r)} destroys ${lossText(r.uniqueData)}`]
        : []),
    ]),
    // Proxmox VE cannot mount disks of virtual machines.
    ...toDelete.flatMap(({ node, vmid, type }) =>
      type === 'qemu'
        ? []
        : [
            `  to inspect CT ${vmid} first, run ${textOf(onNode(node, shellStep(`pct mount ${vmid}`, 'none')))}, look in /var/lib/lxc/${vmid}/rootfs, then run ${textOf(forNode(node, shellStep(`pct unmount ${vmid}`, 'none')))}`,
          ],
    ),
    // The side effects of a delete without `purge` are from Proxmox's source, and unmeasured.
    ...(toDelete.length === 0
      ? []
      : [
          `  deleting a copy also removes its firewall rules and permissions (${toDelete.map((r) => `/vms/${r.vmid}`).join(', ')}); ${deletesBackups ? "only a job's" : 'its'} backups remain, and its vmid stays in backup and replication jobs`,
        ]),
    ...archives.map(
      ({ volid, fate }) => `  release  ${volid}, the kept archive of the original; ${FATES[fate]}`,
    ),
  ].join('\n');
}
