/** Checks and edits the settings of a new copy that only root may change. */

import type { ConfigEdit } from '../../decide/placement/config-edit.ts';
import { rootDigests, rootSettingIssues, unknownRootSettings } from '../../decide/placement/root-settings.ts';
import type { ArchivedConfig } from '../../model/cluster/guest-config.ts';
import { configPath, guestLabel } from '../../model/cluster/guest-kind.ts';
import type { GuestDetail } from '../../model/cluster/observation.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import type { PveApi } from '../../pve/api.ts';
import { advice } from '../../util/advice.ts';
import { BlockedError } from '../../util/errors.ts';
import { runShellCommand, shellOf } from '../operation/shell.ts';
import type { OperationContext } from '../operation/steps.ts';

/** Throws BlockedError if the config has a root-only setting that is neither saved nor among the `accepted` digests. */
export function assertRootSettings(
  { guest, state }: OperationContext,
  config: ArchivedConfig,
  accepted: readonly string[] | undefined,
): void {
  const { rootSettings } = state.read().containers[guest.name] ?? {};
  const [issue] = rootSettingIssues(guest, config, { rootSettings, accepted });
  if (issue !== undefined)
    throw new BlockedError(`${guest.name}: ${issue.what}`, { hint: issue.fix ?? undefined });
}

/**
 * Throws BlockedError if Proxmox VE has restored a root-only setting that the backup's config did not show. All earlier
 * checks rely on that config, but the archive may have been replaced since, or Proxmox VE may parse it differently.
 */
export function assertRestoredAsShown(
  { guest }: OperationContext,
  copy: GuestDetail,
  shown: ArchivedConfig,
): void {
  const hidden = unknownRootSettings(copy.config, rootDigests(shown));
  if (hidden !== null)
    throw new BlockedError(
      `${guestLabel(copy)} on ${copy.node} must not start, because it has root-only settings that its backup did not show (${hidden})`,
      {
        hint: advice`find out who wrote that backup; then create a new one, or choose one from ${proxwarden('backup list', guest.name)} for --backup`,
      },
    );
}

/** Throws PveError, also if the config has changed since `copy` was read. */
export async function editAsRoot(
  context: OperationContext,
  api: PveApi,
  copy: GuestDetail,
  { remove, set }: ConfigEdit,
): Promise<void> {
  const textOf = ({ key, value }: ConfigEdit['set'][number]): string => `${key}: ${value}`;
  context.operations.assertLease(context.op);
  await runShellCommand(context, api, {
    shell: shellOf(context, api.cluster),
    nodes: [copy.node],
    what: `config change of ${guestLabel(copy)} on ${copy.node}`,
    order: {
      kind: 'edit-config',
      path: configPath(copy.node, copy),
      sha1: copy.digest ?? '',
      // Raw keys repeat.
      remove: [...remove, ...set].map((line) => (line.key.startsWith('lxc.') ? textOf(line) : line.key)),
      add: set.map(textOf),
    },
  });
}
