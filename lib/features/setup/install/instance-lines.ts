/** Removes the lines that the instances of a mutual pair keep in the notes of guests (model/copies/instance-note.ts). */

import { guestLabel } from '../../../model/cluster/guest-kind.ts';
import { INSTANCE_PREFIX, parseInstanceNote, withInstanceNote } from '../../../model/copies/instance-note.ts';
import { hasPrefix } from '../../../model/copies/notes-line.ts';
import type { PveApi } from '../../../pve/api.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../../util/errors.ts';
import { listed } from '../../../util/text.ts';

/**
 * Returns what was removed, and logs each line that stays. It reads every guest of a stand-alone node, because the
 * inventory may no longer list the pair or the guest. Throws PveError.
 */
export async function removeInstanceLines(
  api: PveApi,
  log: (text: string) => void,
  signal: AbortSignal,
): Promise<string[]> {
  const { nodes, guests } = await api.resources({ signal });
  const cleaned: string[] = [];
  for (const guest of nodes.length === 1 ? guests : []) {
    const { node, vmid } = guest;
    const label = guestLabel(guest);
    try {
      const { description, digest } = await api.guestDetail(node, vmid, { signal, statusMs: 0 });
      if (!description.split('\n').some((text) => hasPrefix(text, INSTANCE_PREFIX))) continue;
      const claim = parseInstanceNote(description, api.cluster)?.operation;
      // Only the claim keeps the other instance from starting a copy that the move has stopped.
      if (claim !== undefined) {
        log(
          `${label} on ${node} keeps its \`${INSTANCE_PREFIX}\` line, because ${claim} may still be moving it. Once ProxWarden is uninstalled on both nodes, delete the line under Notes in Proxmox VE.`,
        );
        continue;
      }
      const changes = {
        description: withInstanceNote(description, null),
        ...(digest === undefined ? {} : { digest }),
      };
      await api.setConfig(node, vmid, changes, { signal });
      cleaned.push(label);
    } catch (error) {
      rethrowUnlessRequestFailed(error, signal);
      log(
        `${label} on ${node} may still have a \`${INSTANCE_PREFIX}\` line (${messageOf(error)}). If so, delete it under Notes in Proxmox VE.`,
      );
    }
  }
  return cleaned.length === 0 ? [] : [`instance line in the notes of ${listed(cleaned)}`];
}
