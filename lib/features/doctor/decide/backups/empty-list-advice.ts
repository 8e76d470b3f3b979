import type { ClusterView } from '../../../../model/cluster/observation.ts';

/** Advice for a storage that lists no backup of a guest. A backup server hides the backups of its other users. */
export function noBackupsAdvice(view: Pick<ClusterView, 'storages'> | null | undefined, id: string): string {
  const make = 'create a backup, or correct backup.storage';
  return view?.storages.some(({ storage, type }) => storage === id && type === 'pbs') === true
    ? `${make}. ${id} does not list backups that belong to another user of the backup server; check their owner there under Datastore → Content`
    : make;
}
