/**
 * Translates the names in ProxWarden's notes as they are read, so that no other code meets a guest's earlier name. The
 * notes in backups and on failed nodes cannot be rewritten, and another host may still have the earlier inventory.
 */

import { presentName, type Mark } from '../decide/copies/renames.ts';
import { parseLineage } from '../model/copies/lineage.ts';
import { parseStandby } from '../model/copies/standby.ts';
import type { Inventory } from '../model/inventory/inventory.ts';
import type { PveApi } from '../pve/api.ts';

const NAME_IN_GUEST_NOTES =
  /^([ \t]*proxwarden-(?:lineage|standby|identity): container=|ProxWarden: (?:copy|a standby|this is the current copy) of )([a-z0-9-]+)/gm;
const NAME_IN_BACKUP_NOTES =
  /(?<=ProxWarden: )[a-z0-9-]+(?= epoch \d)|(?<=ProxWarden: kept archive of )[a-z0-9-]+(?= in (\S+):)/g;

export function withPresentNames(api: PveApi, inventory: Inventory): PveApi {
  const translated = <T extends Mark>(mark: T): T => ({ ...mark, container: presentName(inventory, mark) });
  /** `place` applies to notes without a line that names one. */
  const guestNotes = (text: string, place: Omit<Mark, 'container'> | null): string => {
    const mark = text.includes('proxwarden-') ? (parseLineage(text) ?? parseStandby(text) ?? place) : null;
    if (mark === null) return text;
    return text.replaceAll(
      NAME_IN_GUEST_NOTES,
      (_, before: string, container: string) => before + presentName(inventory, { ...mark, container }),
    );
  };
  return {
    ...api,
    async guestDetail(node, vmid, options) {
      const detail = await api.guestDetail(node, vmid, options);
      return {
        ...detail,
        description: guestNotes(detail.description, { cluster: api.cluster, vmid }),
        ...(detail.standby === undefined ? {} : { standby: translated(detail.standby) }),
      };
    },
    async archivedConfig(node, volid, options) {
      const archived = await api.archivedConfig(node, volid, options);
      const description = guestNotes(archived.description, null);
      return { ...archived, description, lineage: archived.lineage && translated(archived.lineage) };
    },
    async backups(node, storage, options) {
      return (await api.backups(node, storage, options)).map((backup) => ({
        ...backup,
        notes: backup.notes.replaceAll(NAME_IN_BACKUP_NOTES, (container, cluster: string | undefined) =>
          presentName(inventory, {
            container,
            vmid: backup.vmid,
            ...(cluster === undefined ? {} : { cluster }),
          }),
        ),
      }));
    },
  };
}
