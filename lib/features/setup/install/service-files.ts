/** Generates the files of `install`: a systemd service with its timer, or a cron entry. Pure. */

import { createHash } from 'node:crypto';
import { isSharedInventory } from '../../../inventory/read/shared-inventory.ts';
import { ENVIRONMENT_FILE } from '../../../system/service-paths.ts';
import { InputError } from '../../../util/errors.ts';
import { printable } from '../../../util/text.ts';

/** The program, its user, and its directories. All paths are absolute. */
export interface ServiceConfig {
  readonly user: string;
  readonly node: string;
  readonly program: string;
  readonly inventory: string;
  readonly state: string;
  /** Directories that the service writes to: the state, and on a Proxmox VE node its unshared part. */
  readonly writes: readonly string[];
  /** Other files that the service reads: tokens, certificates, keys, and programs outside the inventory. */
  readonly reads: readonly string[];
  /** Value of PROXWARDEN_ALLOWED_HOOKS; empty: none. */
  readonly allowedHooks: string;
  /** The poll interval within each minute, such as `10s`; null: once a minute. */
  readonly every: string | null;
  /** False for `shell: local`: the programs that it starts as root on a node (pct, lvm, mount) can't be confined. */
  readonly confined: boolean;
}

export interface SyncConfig {
  readonly clone: string;
  readonly owner: string;
  /** The service's unit or cron file. */
  readonly service: string;
}

export const SYNC_FILES = {
  systemd: ['proxwarden-sync.service', 'proxwarden-sync.timer'],
  cron: ['proxwarden-sync'],
} as const;

export type SchedulerKind = 'systemd' | 'cron';

export interface InstalledFile {
  readonly name: string;
  readonly text: string;
}

/** Many cron jobs start on the full minute, so each installation picks its own offset within the first ten seconds. */
const SPREAD_S = 10;

/** The files for a scheduler kind, without the managed header. Throws InputError for a path that they can't contain. */
export function serviceFiles(
  kind: SchedulerKind,
  config: ServiceConfig,
  sync: SyncConfig | null = null,
): InstalledFile[] {
  for (const text of [
    config.node,
    config.program,
    config.inventory,
    config.state,
    ...config.writes,
    config.allowedHooks,
    sync?.service ?? '',
  ])
    if (printable(text) !== text || text.includes('\\') || text.includes('"') || text.includes("'"))
      throw new InputError(
        `the path ${printable(text)} contains characters that cannot be passed to systemd or cron`,
        {
          hint: 'use paths without quotes, backslashes or line breaks',
        },
      );
  const polls =
    kind === 'systemd'
      ? [
          { name: 'proxwarden.service', text: serviceUnit(config) },
          { name: 'proxwarden.timer', text: timerUnit(config) },
        ]
      : [{ name: 'proxwarden', text: cronFile(config) }];
  return sync === null ? polls : [...polls, ...syncFiles(kind, config, sync)];
}

/** Late in the minute, so that cron's next run starts with the new commit. */
const SYNC_SECOND = 45;

function syncFiles(
  kind: SchedulerKind,
  { node, program, inventory }: ServiceConfig,
  { clone, owner, service }: SyncConfig,
): InstalledFile[] {
  const words = [node, program, 'sync', '--quiet', '--inventory', inventory, '--service', service];
  // `install` and `uninstall` read this line.
  const head = `# Inventory: ${inventory}\n`;
  if (kind === 'cron') return [{ name: SYNC_FILES.cron[0], text: head + crontab(owner, SYNC_SECOND, words) }];
  const unit = `${head}[Unit]
Description=ProxWarden: update the inventory from git
Wants=network-online.target
After=network-online.target pve-cluster.service

[Service]
Type=oneshot
User=${owner}
ExecStart=${words.map(systemdQuoteArgument).join(' ')}
# 4: a conflict, and 5: the remote is unreachable, which ProxWarden reports itself. 75: another sync is running.
SuccessExitStatus=4 5 75
# For checking that the secrets of a new commit are set. git does not get them.
EnvironmentFile=-${ENVIRONMENT_FILE}
TimeoutStartSec=5min
LimitCORE=0
NoNewPrivileges=true
# The home directory stays accessible, for git's credentials.
ProtectSystem=full
ReadWritePaths=${systemdQuote(clone)}${isSharedInventory(inventory) ? ' /etc/pve' : ''}
`;
  const timer = `[Unit]
Description=ProxWarden sync, every minute

[Timer]
# In local time, the hour that repeats when summer time ends would be skipped.
OnCalendar=*:*:${SYNC_SECOND} UTC
AccuracySec=1s

[Install]
WantedBy=timers.target
`;
  return [
    { name: SYNC_FILES.systemd[0], text: unit },
    { name: SYNC_FILES.systemd[1], text: timer },
  ];
}

/** A path that the service's private /tmp would hide; null: there is none. Cron jobs use the shared /tmp. */
export function pathHiddenByPrivateTmp(
  kind: SchedulerKind,
  config: Omit<ServiceConfig, 'every'>,
): string | null {
  if (kind === 'cron') return null;
  const paths = [config.node, config.program, config.inventory, ...config.writes, ...config.reads];
  return paths.find((path) => /^\/(var\/)?tmp\//.test(path)) ?? null;
}

function timerUnit({ every }: ServiceConfig): string {
  return `[Unit]
Description=ProxWarden, every minute

[Timer]
# Neither summer time nor a change of the clock affects these timers.
OnActiveSec=1s
OnUnitActiveSec=1min
# After a run that has ended early, or was still active when the timer elapsed.
OnUnitInactiveSec=${every ?? '1min'}
AccuracySec=100ms

[Install]
WantedBy=timers.target
`;
}

/** Shorter than the minute between invocations, so that one's last run does not overlap the next one's first. */
export const RUN_DURATION = '55s';

function commandLine(config: ServiceConfig, ...more: string[]): string[] {
  const scheduleFlags = config.every === null ? [] : ['--for', RUN_DURATION, '--every', config.every];
  const dirFlags = ['--inventory', config.inventory, '--state', config.state];
  return [config.node, config.program, 'check-and-failover', ...more, ...scheduleFlags, ...dirFlags];
}

function serviceUnit(config: ServiceConfig): string {
  const command = commandLine(config, '--detach').map(systemdQuoteArgument).join(' ');
  return `[Unit]
Description=ProxWarden: check guests and fail over if needed
Wants=network-online.target
# pve-cluster is not required, because the service also alerts when that has failed.
After=network-online.target time-sync.target pve-cluster.service

[Service]
Type=oneshot
User=${config.user}
ExecStart=${command}
# 3, 4 and 5: something is unhealthy, blocked or inconclusive, which ProxWarden reports itself. 75: another run holds the lock.
SuccessExitStatus=3 4 5 75
EnvironmentFile=-${ENVIRONMENT_FILE}
${config.allowedHooks === '' ? '' : `Environment=${systemdQuote(`PROXWARDEN_ALLOWED_HOOKS=${config.allowedHooks}`)}\n`}# Operations run in background processes that outlive the run, so that the next run can monitor the other guests.
# They are not killed with the service. At shutdown they get SIGTERM, and the next run resumes them from their journals.
KillMode=process
# Every wait has a timeout. If a run still hangs, it is stopped, and the next run resumes from the journal.
TimeoutStartSec=15min
TimeoutStopSec=30s
UMask=0077
LimitCORE=0
MemoryMax=1G
TasksMax=256
${config.confined ? confinement(config) : ''}`;
}

/** The sandbox settings that isolate a run, and an attacker who takes it over, from the rest of the machine. */
function confinement(config: ServiceConfig): string {
  const homes = [config.node, config.program, config.inventory, config.state, ...config.reads].some((path) =>
    /^\/(home|root|run\/user)\//.test(path),
  );
  return `
# Allow only the network, the state directory, and CAP_NET_RAW for ping.
CapabilityBoundingSet=CAP_NET_RAW
AmbientCapabilities=CAP_NET_RAW
NoNewPrivileges=true
ProtectSystem=strict
${config.writes.map((path) => `ReadWritePaths=${systemdQuote(path)}`).join('\n')}
ProtectHome=${homes ? 'read-only' : 'true'}
# PrivateTmp is not used, because it is deleted when the run ends, while an operation may still be running.
TemporaryFileSystem=/tmp:mode=1777,size=64M /var/tmp:mode=1777,size=64M
PrivateDevices=true
DevicePolicy=closed
ProtectProc=invisible
ProtectClock=true
ProtectHostname=true
ProtectKernelLogs=true
ProtectKernelModules=true
ProtectKernelTunables=true
ProtectControlGroups=true
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK
RestrictNamespaces=true
RestrictRealtime=true
RestrictSUIDSGID=true
LockPersonality=true
RemoveIPC=true
KeyringMode=private
SystemCallArchitectures=native
SystemCallFilter=@system-service
SystemCallErrorNumber=EPERM
`;
}

function cronFile(config: ServiceConfig): string {
  const words = [...commandLine(config), ...(config.every === null ? ['--changes-only'] : [])];
  const second = createHash('sha256').update(JSON.stringify(config)).digest().readUInt8(0) % SPREAD_S;
  const hooks = config.allowedHooks === '' ? '' : `PROXWARDEN_ALLOWED_HOOKS='${config.allowedHooks}' `;
  return crontab(config.user, second, words, hooks);
}

function crontab(user: string, second: number, words: readonly string[], variables = ''): string {
  const command = `${variables}exec ${words.map((word) => `'${word}'`).join(' ')}`;
  // In a crontab % is a line break.
  const line = `sleep ${second}; umask 077; ulimit -c 0; (${command}) 2>&1 | logger -t proxwarden`.replaceAll(
    '%',
    '\\%',
  );
  return `SHELL=/bin/sh
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
* * * * * ${user} ${line}
`;
}

/** Quotes a word for a unit file, and escapes `%` so that it is not read as a specifier. */
export function systemdQuote(word: string): string {
  const plain = word.replaceAll('%', '%%');
  return /\s/.test(plain) ? `"${plain}"` : plain;
}

/** Quotes a word of a command, the only place where systemd replaces variables. */
function systemdQuoteArgument(word: string): string {
  return systemdQuote(word).replaceAll('$', '$$$$');
}
