/** The sections of `init --help`, with the most common tasks first. */

import type { Argv } from 'yargs';

const GROUPS: Readonly<Record<string, readonly string[]>> = {
  'First setup:': [
    'all-nodes',
    'yes',
    'cluster',
    'backup-storage',
    'restore-storage',
    'ports',
    'skip-ports',
    'output',
  ],
  'Changes to an existing setup:': [
    'add',
    'auto',
    'plugs',
    'run-twice',
    'frequent-backups',
    'git',
    'boot-hold',
    'rights',
    'new-token',
  ],
  'Guests with tunnels, mounts or devices:': [
    'root-shell',
    'keep-shares',
    'drop-mount',
    'without-devices',
    'fewer-cores',
  ],
  'Watchdog fencing:': ['watchdog', 'accept-resets', 'has-boot-hold'],
  'Connection and credentials:': [
    'endpoint',
    'fingerprint',
    'ca',
    'system-roots',
    'password-file',
    'token',
    'token-file',
  ],
  'Two stand-alone nodes:': ['pair', 'peer', 'peer-fingerprint', 'peer-password-file', 'peer-token'],
  'Preview:': ['dry-run', 'print'],
};

export function flagGroups<T>(y: Argv<T>): Argv<T> {
  for (const [title, flags] of Object.entries(GROUPS)) y.group(flags, title);
  return y;
}
