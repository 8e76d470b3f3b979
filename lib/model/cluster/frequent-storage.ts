/**
 * Names the storage entry of the five-minute job: a namespace below a Proxmox Backup Server storage. Proxmox VE prunes
 * per guest and storage, so the job can't share an entry with one that has another retention. Pure.
 */
export const FREQUENT_NAMESPACE = 'frequent';

export function frequentStorageOf(storage: string): string {
  return `${storage}-${FREQUENT_NAMESPACE}`;
}

export function isFrequentStorage(storage: string | null): boolean {
  return storage?.endsWith(`-${FREQUENT_NAMESPACE}`) === true;
}
