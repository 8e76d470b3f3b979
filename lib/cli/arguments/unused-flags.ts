/** The flags that a command accepts, but that only some of its actions use. Pure. */

import type { Args } from './command-line.ts';

interface Restriction {
  readonly flags: readonly string[];
  /** Completes "--flag has no effect …". Null if the flags are used. */
  readonly unused: (args: Args) => string | null;
  /** Without the flag, the command would change more or protect less than was typed. */
  readonly matters?: true;
}

function onlyFor(...actions: readonly string[]): Restriction['unused'] {
  return ({ action }) => (actions.includes(String(action)) ? null : `except with ${actions.join(' or ')}`);
}

function notFor(...actions: readonly string[]): Restriction['unused'] {
  return ({ action }) => (actions.includes(String(action)) ? `with ${String(action)}` : null);
}

function onlyWith(flag: string): Restriction['unused'] {
  return (args) => (isGiven(args[flag]) ? null : `without --${flag}`);
}

function notWith(...flags: readonly string[]): Restriction['unused'] {
  return (args) => flags.filter((flag) => isGiven(args[flag])).map((flag) => `with --${flag}`)[0] ?? null;
}

function isGiven(value: unknown): boolean {
  return value !== undefined && value !== false;
}

export const RESTRICTIONS: Readonly<Record<string, readonly Restriction[]>> = {
  ack: [{ flags: ['despite-power'], unused: onlyWith('fenced') }],
  backup: [{ flags: ['volid'], unused: onlyFor('protect', 'unprotect'), matters: true }],
  'check-and-failover': [{ flags: ['dry-run'], unused: notWith('worker'), matters: true }],
  failover: [
    { flags: ['accept-data-loss'], unused: notWith('plan', 'resume'), matters: true },
    { flags: ['approve-settings'], unused: notWith('plan', 'resume') },
  ],
  fence: [
    { flags: ['keep-power'], unused: onlyFor('on'), matters: true },
    { flags: ['force'], unused: onlyFor('on') },
    { flags: ['with'], unused: onlyFor('off', 'on') },
    { flags: ['despite-power'], unused: onlyFor('confirm') },
  ],
  history: [{ flags: ['limit', 'cluster'], unused: notWith('operation') }],
  lab: [
    {
      flags: 'nodes standalone mutual qdevice pbs speed start-seconds background port-base pve'.split(' '),
      unused: onlyFor('up'),
    },
  ],
  maintenance: [
    { flags: ['for', 'until'], unused: notFor('end', 'list'), matters: true },
    { flags: ['reason'], unused: notFor('end', 'list') },
  ],
  reconcile: [{ flags: ['disks'], unused: notWith('end-hold') }],
  sync: [{ flags: ['service'], unused: notWith('from') }],
  uninstall: [
    { flags: ['systemd', 'cron', 'dir'], unused: notWith('cluster', 'watchdog') },
    { flags: ['password-file'], unused: onlyWith('cluster') },
  ],
  validate: [{ flags: ['against', 'markdown'], unused: notWith('schema') }],
};
