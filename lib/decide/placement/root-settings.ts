/**
 * Compares the root-only settings of a backup or a new copy with those that the live guest has had. Whoever can write a
 * backup could otherwise add a hook or a bind mount, and get root on the target (docs/reference/security.md). Pure.
 */

import { createHash } from 'node:crypto';
import type { ArchivedConfig } from '../../model/cluster/guest-config.ts';
import { mappingPath } from '../../model/cluster/resource-mappings.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { GuestState } from '../../model/state/state.ts';
import { proxwarden, withFlags } from '../../model/steps/actions.ts';
import { advice, type Step } from '../../util/advice.ts';
import { quotedText } from '../../util/text.ts';
import { KERNEL_DEVICES, keysDroppedByToken, restoresAsRoot } from './host-settings.ts';
import { blockingIssue, type RestoreIssue } from './issue.ts';
import { mountValue } from './mounts.ts';

type Line = ArchivedConfig['raw'][number];
type Guest = Pick<ProtectedGuest, 'name' | 'failover'>;

/** The number of former settings that are remembered, because older backups have them. */
const FORMER_MAX = 64;

function rootLines({
  privileged,
  mounts,
  devices,
  hookscript,
  raw,
  vm,
  written = {},
}: ArchivedConfig): Line[] {
  const features = (written['features']?.split(',') ?? []).filter(
    (value) => privileged || !value.startsWith('nesting='),
  );
  return [
    ...(privileged ? [{ key: 'unprivileged', value: '0' }] : []),
    ...features.map((value) => ({ key: 'features', value })),
    ...mounts
      .filter(({ kind }) => kind !== 'volume')
      .map((mount) => ({
        key: mount.key,
        // A restore sorts the options.
        value: mountValue(mount, '').split(',').toSorted().join(),
      })),
    ...devices
      .filter((device) => mappingPath(device) === null)
      .map(({ key, path }) => ({ key, value: written[key] ?? path })),
    ...(hookscript === null ? [] : [{ key: 'hookscript', value: hookscript }]),
    ...(vm?.args == null ? [] : [{ key: 'args', value: vm.args }]),
    ...raw,
  ];
}

/** 128 bits. The state has only digests, because a value may contain a secret. */
function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 32);
}

function lineDigest({ key, value }: Line): string {
  return digestOf(`${key}: ${value}`);
}

export function rootDigests(config: ArchivedConfig): string[] {
  return rootLines(config).map(lineDigest);
}

/** The value of `--approve-settings` for exactly these settings. */
export function approvalCode(digests: readonly string[]): string {
  return digestOf(digests.join());
}

/** The saved settings, completed with those of the live guest if its config was read. */
export function savedRootSettings(
  record: Pick<GuestState, 'rootSettings'> | undefined,
  live: ArchivedConfig | undefined,
): Pick<GuestState, 'rootSettings'> {
  const saved = record?.rootSettings;
  const now = live === undefined ? [] : rootDigests(live);
  if (saved === undefined && live === undefined) return {};
  return { rootSettings: [...new Set([...now, ...(saved ?? [])])].slice(0, now.length + FORMER_MAX) };
}

export interface Trust extends Pick<GuestState, 'rootSettings'> {
  /** The digests that the decision on this operation has accepted. */
  readonly accepted?: readonly string[] | undefined;
  /** The operator's `--approve-settings`. With a root shell, it counts only if no settings are saved. */
  readonly approval?: string | undefined;
}

/** What a token's restore drops, and what owners often add and gives no access to the node. */
function harmlessWithToken(config: ArchivedConfig): string[] {
  const keys = [
    ...keysDroppedByToken(config),
    ...config.devices.filter(({ path }) => KERNEL_DEVICES.test(path)).map(({ key }) => key),
  ];
  return rootLines(config)
    .filter(({ key, value }) => keys.includes(key) || (key === 'features' && /^(keyctl|fuse)=/.test(value)))
    .map(lineDigest);
}

/**
 * Empty: the config may be restored and started. `command`: the one that takes the approval. `instead`: how to recover
 * without this backup.
 */
export function rootSettingIssues(
  { name, failover }: Guest,
  config: ArchivedConfig,
  { rootSettings: saved, accepted = [], approval }: Trust,
  command?: Step,
  instead = advice`then create a new one, or choose one from ${proxwarden('backup list', name)} for --backup`,
): RestoreIssue[] {
  const isByToken = failover.restoreVia === 'api';
  const harmless = isByToken ? harmlessWithToken(config) : [];
  const shown = unknownRootSettings(config, [...(saved ?? []), ...accepted, ...harmless]);
  if (shown === null) return [];
  const code = approvalCode(rootDigests(config));
  if (approval === code && (isByToken || saved === undefined)) return [];
  const approve = advice`if ${name} had all of them, run ${withFlags(command ?? proxwarden('failover', name), { 'approve-settings': code })}`;
  if (saved !== undefined)
    return [
      blockingIssue(
        `the backup has root-only settings that ${name} was never seen with (${shown})`,
        advice`find out who wrote that backup; ${instead}${isByToken && command !== undefined ? advice`; or, ${approve}` : ''}`,
      ),
    ];
  if (!restoresAsRoot(failover, config)) return [];
  return [
    blockingIssue(
      `no config of ${name} is saved, so the backup's root-only settings need your approval (${shown})`,
      approve,
    ),
  ];
}

/** The raw lines that the live guest has had. An operator must not be advised to set those of a forged backup. */
export function knownRawLines({ raw }: ArchivedConfig, { rootSettings = [] }: Trust): Line[] {
  return raw.filter((line) => rootSettings.includes(lineDigest(line)));
}

/** Lists the root-only settings whose digests are not `known`; null: there are none. */
export function unknownRootSettings(config: ArchivedConfig, known: readonly string[]): string | null {
  const digests = new Set(known);
  const unknown = rootLines(config).filter((line) => !digests.has(lineDigest(line)));
  return unknown.length === 0 ? null : unknown.map(lineText).join(', ');
}

function lineText({ key, value }: Line): string {
  const shown = key.startsWith('lxc.environment') ? value.replace(/=.*/, '=…') : value;
  return quotedText(`${key}: ${shown}`);
}
