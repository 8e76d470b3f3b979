/**
 * Decides what a node of two repairs after its peer's config database has replaced its own. It reads only the configs,
 * so that it needs no inventory. It never turns an autostart on for an older copy, and overwrites no newer one. Pure.
 */

import type { GuestKind } from '../../model/cluster/guest-kind.ts';
import type { ConfigFiles } from '../../model/cluster/local-node.ts';
import { isDrillVmid } from '../../model/copies/drill.ts';
import { parseLineage } from '../../model/copies/lineage.ts';
import { ONBOOT_MARK } from '../../model/copies/onboot-note.ts';
import { configFacts, configFromText } from '../../pve/replies/parse.ts';

export interface GuestFile {
  readonly path: string;
  readonly text: string;
  readonly node: string;
  readonly vmid: number;
  readonly type: GuestKind;
  /** The protected guest, by the lineage line; null: an original, or a copy that has not taken over. */
  readonly guest: string | null;
  readonly epoch: number;
  readonly onboot: boolean;
  readonly macs: readonly string[];
  readonly volumes: readonly string[];
}

export interface Replacement {
  /** The node that has lost its database. */
  readonly node: string;
  /** Its files when it began to run alone, and as it last saw them. */
  readonly first: ConfigFiles;
  readonly last: ConfigFiles;
  /** The files that have won. */
  readonly present: ConfigFiles;
  /** The vmids that run on the node. */
  readonly running: readonly number[];
}

export interface Repair {
  /** With their new texts, in which onboot is off. */
  readonly blocked: readonly GuestFile[];
  readonly restored: readonly GuestFile[];
  /** The newest copies that should start at boot, and now do not. ProxWarden starts them after its own checks. */
  readonly owed: readonly GuestFile[];
  /** Copies whose vmid the peer has used, with the guest that has it now. */
  readonly displaced: readonly { readonly copy: GuestFile; readonly by: GuestFile }[];
  /** The paths of the node's changes that stay lost. */
  readonly lost: readonly string[];
}

function guestFilesIn(files: ConfigFiles): GuestFile[] {
  return Object.entries(files).flatMap(([path, text]) => {
    const [, node, directory, id] = /^nodes\/([^/]+)\/(lxc|qemu-server)\/(\d+)\.conf$/.exec(path) ?? [];
    if (node === undefined) return [];
    const [vmid, type] = [Number(id), directory === 'lxc' ? 'lxc' : 'qemu'] as const;
    const { description, onboot, macs, config } = configFacts(configFromText(text), type);
    const line = parseLineage(description);
    const { container: guest = null, epoch = 0 } = line?.vmid === vmid && line.phase === 'live' ? line : {};
    const volumes = config.mounts.flatMap(({ kind, source }) => (kind === 'volume' ? [source] : []));
    return { path, text, node, vmid, type, guest, epoch, onboot, macs, volumes };
  });
}

/** The node's copies of which the present database has no config, or only that of their predecessor. */
export function lostCopies({ node, last, present }: Replacement): GuestFile[] {
  const epochs = new Map(guestFilesIn(present).map(({ path, epoch }) => [path, epoch]));
  return guestFilesIn(last).filter((copy) => copy.node === node && copy.epoch > (epochs.get(copy.path) ?? 0));
}

/** `copies`: those of `lostCopies` whose disks exist. */
export function planRepair(replacement: Replacement, copies: readonly GuestFile[]): Repair {
  const { node, last, present, running } = replacement;
  const others = guestFilesIn(present).filter(({ path }) => !copies.some((copy) => copy.path === path));
  const all = [...copies, ...others];
  const rivalsOf = (file: GuestFile): GuestFile[] => all.filter((other) => areRivals(file, other));
  const isNewest = (file: GuestFile): boolean =>
    file.epoch > 0 && rivalsOf(file).every(({ epoch }) => epoch < file.epoch);
  const runsHere = (file: GuestFile): boolean => file.node === node && running.includes(file.vmid);
  const mustNotStart = (file: GuestFile): boolean =>
    rivalsOf(file).some((rival) => runsHere(rival) || (copies.includes(rival) && rival.epoch >= file.epoch));

  const blocked = others.filter(
    (file) => file.onboot && (mustNotStart(file) || hasLostBlock(replacement, file)),
  );
  const displaced = copies.flatMap((copy) =>
    others.filter(({ vmid }) => vmid === copy.vmid).map((by) => ({ copy, by })),
  );
  const restored = copies.filter((copy) => !displaced.some((entry) => entry.copy === copy));
  // This node may be booting too, while an older copy runs on the peer.
  const keepsOnboot = (copy: GuestFile): boolean => copy.onboot && runsHere(copy) && isNewest(copy);
  const written = [...blocked, ...restored];
  return {
    blocked: blocked.map((file) => ({
      ...file,
      text: withoutOnboot(file.text, blockNoteIn(last[file.path])),
    })),
    restored: restored.map((copy) => ({
      ...copy,
      // The task that held a lock has failed without its config.
      text: (keepsOnboot(copy) ? copy.text : withoutOnboot(copy.text)).replace(/^lock:.*\n/m, ''),
    })),
    owed: written.filter(
      (file) =>
        isNewest(file) && !keepsOnboot(file) && [file, ...rivalsOf(file)].some(({ onboot }) => onboot),
    ),
    displaced,
    lost: lostChanges(replacement).filter((path) => !written.some((file) => file.path === path)),
  };
}

/** Whether two configs are copies of one guest. A copy keeps the MAC addresses of its original. */
function areRivals(a: GuestFile, b: GuestFile): boolean {
  const isTest = [a, b].some(({ vmid, epoch }) => epoch === 0 && isDrillVmid(vmid));
  if (a === b || isTest || a.epoch + b.epoch === 0) return false;
  return a.guest === b.guest || a.macs.some((mac) => b.macs.includes(mac));
}

/** Covers a copy in another cluster, or with a new MAC address. With its note, a needless block is removed later. */
function hasLostBlock({ first, last }: Replacement, { path, epoch }: GuestFile): boolean {
  const text = last[path] ?? '';
  return (
    ![blockNoteIn(first[path]), ''].includes(blockNoteIn(text)) &&
    guestFilesIn({ [path]: text })[0]?.epoch === epoch
  );
}

function blockNoteIn(text = ''): string {
  return new RegExp(`^#${ONBOOT_MARK}.*\\n`, 'm').exec(text)?.[0] ?? '';
}

/** Snapshots follow in separate sections, each with its own onboot. */
function withoutOnboot(text: string, note = ''): string {
  const [own = '', ...snapshots] = text.split(/^(?=\[)/m);
  return [blockNoteIn(own) === '' ? note : '', own.replace(/^onboot:.*/m, 'onboot: 0'), ...snapshots].join(
    '',
  );
}

function lostChanges({ node, first, last, present }: Replacement): string[] {
  // Such a guest may have been created before the first poll.
  const isOwnGuestGone = (path: string): boolean => path.startsWith(`nodes/${node}/`) && !(path in present);
  const differs = (path: string, other: ConfigFiles): boolean => {
    // An autostart block is no change of the operator's.
    const isBlocked = blockNoteIn(last[path]) !== '';
    const [own, theirs] = [last[path], other[path]].map((text) =>
      isBlocked ? text?.replace(blockNoteIn(text), '').replace(/^onboot:.*\n/m, '') : text,
    );
    return own !== theirs;
  };
  return Object.keys({ ...first, ...last }).filter(
    (path) => differs(path, present) && (differs(path, first) || isOwnGuestGone(path)),
  );
}
