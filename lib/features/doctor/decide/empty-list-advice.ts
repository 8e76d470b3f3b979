import type { ClusterView } from '../../../model/cluster/observation.ts';

/** Advice for a storage that lists no backup of a guest. A backup server hides the backups of its other users. */
export function noBackupsAdvice(view: Pick<ClusterView, 'storages'> | null | undefined, id: string): string {
  const make = 'make one, or correct backup.storage';
  return view?.storages.some(({ storage, type }) => storage === id && type === 'pbs') === true
    ? `${make}; if there should be some, they may belong to another user of the backup server, and then ${id} does not list them: Datastore → Content there shows whose they are`
    : make;
}
