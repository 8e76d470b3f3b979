/** Takes from a test copy what the inventory lets a copy run without, so that any node can test it. Pure. */

import { isDispensable } from '../../../decide/placement/fit.ts';
import { hostSettings, needsRootRestore } from '../../../decide/placement/host-settings.ts';
import { keyRule } from '../../../model/cluster/config-keys.ts';
import type { ArchivedConfig } from '../../../model/cluster/guest-config.ts';
import type { HostSetting } from '../../../model/cluster/host-settings.ts';
import type { ProtectedGuest } from '../../../model/inventory/inventory.ts';

export interface Trim {
  /** The config without these settings. */
  readonly config: ArchivedConfig;
  /** Removed after the restore, even if the node has them: they may reach what the original uses. */
  readonly removed: readonly HostSetting[];
  /** The raw lines that start the container's program. The restore drops them, and the root shell puts them back. */
  readonly program: readonly HostSetting[];
  /** Lowered to the node's processors. */
  readonly cores: readonly HostSetting[];
}

export function trimForTest(
  { failover }: ProtectedGuest,
  config: ArchivedConfig,
  mayChangeCores = false,
): Trim {
  const hasShell = failover.restoreVia !== 'api';
  const settings = hostSettings(config);
  const removed = settings.filter(
    (setting) => hasShell && survivesRestore(setting) && isDispensable(setting, failover),
  );
  const cores = settings.filter(
    ({ kind }) => kind === 'cores' && failover.fewerCores === true && (hasShell || mayChangeCores),
  );
  const keeps = (key: string): boolean => removed.every(({ name }) => name !== key);
  const { devices, hookscript, raw, vm } = config;
  const program = raw.filter(({ key }) => hasShell && keyRule('lxc', key)?.startsProgram !== undefined);
  return {
    program: program.map((line) => ({ kind: 'raw', name: line.key, lines: [line], paths: [] })),
    removed,
    cores,
    config: {
      ...config,
      devices: devices.filter(({ key }) => keeps(key)),
      raw: raw.filter((line) => !program.includes(line)),
      hookscript: keeps('hookscript') ? hookscript : null,
      vm: vm && {
        ...vm,
        snippets: keeps('cicustom') ? vm.snippets : undefined,
        cpus: cores.length === 0 ? vm.cpus : undefined,
      },
    },
  };
}

function survivesRestore(setting: HostSetting): boolean {
  return ['device', 'file'].includes(setting.kind) && setting.paths.length > 0 && !needsRootRestore(setting);
}
