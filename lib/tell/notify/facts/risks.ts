/** The titles of the common warnings of the daily check. Each leaves room for `Fixed: `. Pure. */

/** By the first word of a warning's key: a precondition, or a finding of `doctor`. */
export const RISKS: Readonly<Record<string, (guests: string, subject?: string) => string>> = {
  proof: (guests) => `no automatic failover for ${guests}`,
  backup: (guests) => `no recent backup available for ${guests}`,
  unverified: (_, node) =>
    node === undefined ? 'ProxWarden cannot verify your protection' : `no response from the API of ${node}`,
  'address-shared': (guests) => `another guest has the address of ${guests}`,
  'archives-no-space': (guests) => `no space for the backups of ${guests}`,
  'archives-tight': (guests) => `little space for the backups of ${guests}`,
  'backup-job-unguarded': () => 'a backup job can fill a system disk',
  'backup-job-disabled': (guests) => `the backup job of ${guests} is disabled`,
  'backup-job-elsewhere': (guests) => `new backups of ${guests} are not usable`,
  'backup-job-rare': (guests) => `too few backups of ${guests}`,
  'canary-silent': () => 'a network test gets no response',
  'restore-blocked': (guests) => `${guests} cannot be restored elsewhere`,
  restore: (guests) => `${guests} cannot be restored elsewhere`,
  'drill-failed': (guests) => `the test restore of ${guests} has failed`,
  'endpoint-missing': () => 'ProxWarden lacks the address of a node',
  'endpoint-moved': () => 'a node has a new address',
  'node-outside': () => 'a node responds, but is outside the cluster',
  'node-unlisted': () => 'a new node is not set up in ProxWarden',
  'privilege-missing': () => 'ProxWarden lacks privileges in Proxmox VE',
  'standby-old': (guests) => `no current standby for ${guests}`,
  'standby-saved': () => 'a backup job includes the standbys',
  'storage-missing': () => 'a backup storage is unavailable',
  'storage-full': () => 'a backup storage is full',
  'tls-expires': () => 'a certificate of Proxmox VE expires',
  'token-expires': () => 'the API token of ProxWarden expires',
};
