/** Repeats this node's failovers in the config database that has replaced its own. Every step can be repeated. */

import {
  lostCopies,
  planRepair,
  type GuestFile,
  type Repair,
} from '../../decide/two-nodes/database-repair.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import type { LocalNode } from '../../model/cluster/local-node.ts';
import { INTERNAL } from '../../model/internal.ts';
import type { GuestState, State } from '../../model/state/state.ts';
import { keepLostFiles, type LoneRecord } from '../../state/on-nodes/lone-record.ts';
import { StateError } from '../../util/errors.ts';
import { listed } from '../../util/text.ts';
import type { ActContext } from '../operation/context.ts';

export type NodeContext = Pick<ActContext, 'state' | 'runtime'> & {
  readonly reporter: Pick<ActContext['reporter'], 'report'>;
};

const LIST_MAX = 10;

export async function repairDatabase(
  context: NodeContext,
  local: LocalNode,
  node: string,
  record: LoneRecord,
): Promise<void> {
  const { state, runtime } = context;
  const replacement = { ...record, node, present: local.readConfigs(), running: local.runningVmids() };
  const copies: GuestFile[] = [];
  for (const copy of lostCopies(replacement))
    if (replacement.running.includes(copy.vmid) || (await mayHaveDisks(local, copy))) copies.push(copy);
  const repair = planRepair(replacement, copies);
  const writes = [...repair.blocked, ...repair.restored];
  if (writes.length + repair.lost.length === 0) return;
  // An upgraded node that may not write the state yet has failed nothing over.
  if (repair.restored.length + repair.owed.length + repair.displaced.length > 0)
    await state.update((s) => recordRepair(s, repair, runtime.clock.now()));
  // The storages and the lock may have taken minutes, and no edit from that time may be overwritten.
  const present = local.readConfigs();
  if (writes.some(({ path }) => present[path] !== replacement.present[path]))
    throw new StateError('a config has changed during its repair; the next poll tries again');
  for (const { path, text } of writes) local.writeGuestConfig(path, text);
  reportRepair(context, node, record, repair);
}

async function mayHaveDisks(local: LocalNode, { vmid, volumes: [volid] }: GuestFile): Promise<boolean> {
  if (volid === undefined) return true;
  return (await local.volumesOf(volid.slice(0, volid.indexOf(':')), vmid))?.includes(volid) ?? true;
}

function recordRepair({ containers }: State, { owed, restored, displaced }: Repair, now: number): void {
  const change = (
    { guest, node, vmid }: GuestFile,
    fields: (record: GuestState) => Partial<GuestState>,
  ): void => {
    // A lineage line may have the name from before a rename.
    for (const [name, record] of Object.entries(containers))
      if (name === guest || (record.current?.node === node && record.current.vmid === vmid))
        containers[name] = { ...record, ...fields(record) };
  };
  for (const copy of [...restored, ...owed]) change(copy, () => ({ repairedEpoch: copy.epoch }));
  for (const copy of owed)
    change(copy, ({ stoppedByHand }) => ({
      onbootOwed: true,
      configLostAt: stoppedByHand === null ? now : undefined,
    }));
  for (const { copy, by } of displaced) {
    const reason = `${nameOf(copy)} has lost its config to ${nameOf(by)}, and each has its own data (docs/two-nodes.md)`;
    change(copy, () => ({
      repairedEpoch: copy.epoch,
      error: { at: now, reason, operation: 'no operation' },
    }));
  }
}

function reportRepair(
  { state, runtime, reporter }: NodeContext,
  node: string,
  { peer, last }: LoneRecord,
  { blocked, restored, displaced, lost }: Repair,
): void {
  const files = Object.fromEntries(Object.entries(last).filter(([path]) => lost.includes(path)));
  const dir = keepLostFiles(state.local, files, runtime.clock.now());
  const sentence = (start: string, items: readonly string[]): string[] =>
    items.length === 0 ? [] : [`${start} ${listed(items, LIST_MAX)}.`];
  const next =
    lost.length === 0
      ? undefined
      : Object.keys(files).length === 0
        ? 'delete those files or guests again'
        : `compare the files in ${dir} on ${node} with those in /etc/pve (docs/two-nodes.md)`;
  const text = [
    `Both nodes have had quorum alone, so Proxmox VE has replaced /etc/pve of ${node} with that of ${peer}.`,
    ...sentence('ProxWarden has put back the config of', restored.map(nameOf)),
    ...sentence('To prevent split-brain, it has set onboot=0 for', blocked.map(nameOf)),
    ...sentence(`Changes that were made on ${node} are lost in`, lost),
    ...displaced.map(({ copy }) => `${nameOf(copy)} has no config, because ${peer} has used its vmid.`),
  ].join(' ');
  reporter.report({
    kind: 'note',
    level: next === undefined && displaced.length === 0 ? 'info' : 'warn',
    container: null,
    title: `the configs of ${peer} have replaced those of ${node}`,
    text,
    ...(lost.length === 0 ? {} : { urgent: true }),
    next,
    [INTERNAL]: displaced.length === 0 ? { isHarmless: true } : {},
  });
}

function nameOf(file: GuestFile): string {
  return `${guestLabel(file)} on ${file.node}`;
}
