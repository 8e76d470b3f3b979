/**
 * Finds settings that a second copy of a running guest must not have, because they reach real data or hardware. Pure.
 */

import {
  blockingIssue,
  GRANT_SYS_MODIFY,
  type RestoreIssue,
  type RestorePrivileges,
} from '../../../decide/placement/issue.ts';
import type { ArchivedConfig } from '../../../model/cluster/guest-config.ts';
import { isDeletedFromCopy, isUsbKey } from '../../../model/cluster/resource-mappings.ts';
import { configText } from '../../../util/text.ts';

/** Devices that several guests may use at once, and that store nothing: tunnels, FUSE, random numbers, graphics. */
const SHAREABLE_DEVICES = /^\/dev\/(net\/tun|fuse|hwrng|kfd|dri\/\w+|nvidia[\w-]*)$/;

/** The setting with which the node would run something as root for each copy; null: there is none. */
export function rootHookSetting({
  hookscript,
  vm,
}: Pick<ArchivedConfig, 'hookscript' | 'vm'>): string | null {
  if (hookscript !== null) return `hookscript ${configText(hookscript)}`;
  return vm?.args == null ? null : `args ${configText(vm.args)}`;
}

/** `it`: the name of the copy, `a test copy`. It is restored with a token, whatever a failover uses. */
export function hazardsOf(
  config: Pick<ArchivedConfig, 'devices' | 'hookscript' | 'privileged' | 'vm'>,
  rights: RestorePrivileges,
  it: string,
  acceptLoss: readonly string[],
): RestoreIssue[] {
  const { devices, privileged } = config;
  const asRoot = rootHookSetting(config);
  return [
    ...(asRoot === null
      ? []
      : [
          blockingIssue(
            `its ${asRoot} would also run as root on the node for ${it}, and only root can remove that setting`,
            null,
          ),
        ]),
    ...devices
      .filter((device) => !isUsbKey(device) && !isDeletedFromCopy(device, acceptLoss))
      .filter(({ path }) => !SHAREABLE_DEVICES.test(path))
      .map(({ key, path }) =>
        blockingIssue(
          `${key} would give ${it} access to the node's ${configText(path)}, which the original may be using`,
          null,
        ),
      ),
    ...(privileged && rights.maySysModify === false
      ? [
          blockingIssue(
            'restoring a privileged container with a token requires Sys.Modify on /',
            GRANT_SYS_MODIFY,
          ),
        ]
      : []),
  ];
}
