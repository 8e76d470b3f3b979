/**
 * The marks that let a backup storage pass news between two nodes that are not online together. A mark ends the first
 * line of a backup's notes, since lists show only that line. It names no guest, because the reader's inventory may be
 * outdated too.
 */

import type { Copy } from '../decision.ts';

export type WitnessMark =
  /** The guest of this backup was failed over to that copy. */
  | {
      readonly kind: 'replaced';
      readonly copy: Pick<Copy, 'cluster' | 'node' | 'vmid' | 'epoch' | 'since' | 'operation'>;
    }
  /** A node of a mutual pair was online after a boot. */
  | { readonly kind: 'booted'; readonly cluster: string; readonly at: number };

const TIME = String.raw`(\d{4}-\d\d-\d\dT[\d:.]{12}Z)`;
const MARK = /^([^\r\n]*?) ?\[ProxWarden: ((?:replaced|booted) [^\]\r\n]*)\]/;
const REPLACED = new RegExp(
  String.raw`^replaced at ${TIME} by ([\w.-]+)/([\w.-]+)/(\d{3,9}), epoch (\d{1,6}), (op-[\dT]+-[\da-f]+)$`,
);
const BOOTED = new RegExp(String.raw`^booted node ([\w.-]+) was online at ${TIME}$`);

/** Returns the notes with `mark` in place of an earlier one; null only removes that. */
export function withMark(notes: string, mark: WitnessMark | null): string {
  const plain = notes.replace(MARK, '$1');
  if (mark === null) return plain;
  return plain.replace(
    /^[^\r\n]*/,
    (line) => `${line}${line === '' ? '' : ' '}[ProxWarden: ${textOf(mark)}]`,
  );
}

function textOf(mark: WitnessMark): string {
  if (mark.kind === 'booted')
    return `booted node ${mark.cluster} was online at ${new Date(mark.at).toISOString()}`;
  const { cluster, node, vmid, epoch, since, operation } = mark.copy;
  return `replaced at ${new Date(since).toISOString()} by ${cluster}/${node}/${vmid}, epoch ${epoch}, ${operation ?? ''}`;
}

/** Null: there is none, or it is not well-formed. */
export function parseMark(notes: string): WitnessMark | null {
  const text = MARK.exec(notes)?.[2] ?? '';
  const [, name, seenAt = ''] = BOOTED.exec(text) ?? [];
  const [, since = '', cluster = '', node = '', vmid, epoch, operation = null] = REPLACED.exec(text) ?? [];
  const at = Date.parse(name === undefined ? since : seenAt);
  if (Number.isNaN(at)) return null;
  return name === undefined
    ? {
        kind: 'replaced',
        copy: { cluster, node, vmid: Number(vmid), epoch: Number(epoch), since: at, operation },
      }
    : { kind: 'booted', cluster: name, at };
}
