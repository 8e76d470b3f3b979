/** Lists what ties a guest to root or to its node, and chooses between the API and the root shell. Pure. */

import { keyRule } from '../../model/cluster/config-keys.ts';
import type { ArchivedConfig } from '../../model/cluster/guest-config.ts';
import type { HostSetting } from '../../model/cluster/host-settings.ts';
import type { ClusterView, GuestDetail } from '../../model/cluster/observation.ts';
import { mappingPath } from '../../model/cluster/resource-mappings.ts';
import { storageOf } from '../../model/cluster/volid.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { configText } from '../../util/text.ts';
import { mountValue } from './mounts.ts';
import { isDiskDevice, mountEntryDataSource, mountEntrySource } from './omissions.ts';

/** Every node has these. */
export const KERNEL_DEVICES = /^\/dev\/(net(\/tun)?|fuse|kmsg|null|zero|u?random)\/?$/;

const CORE_KEYS: readonly string[] = ['sockets', 'cores', 'vcpus'];

/** Mapped devices are not listed, because the cluster resolves them on each node. */
export function hostSettings(config: ArchivedConfig): HostSetting[] {
  const { mounts, devices, hookscript, raw, vm, written = {} } = config;
  const of = (
    kind: HostSetting['kind'],
    key: string,
    value: string,
    paths: readonly string[],
  ): HostSetting => ({
    kind,
    name: key,
    lines: [{ key, value: written[key] ?? value }],
    paths,
  });
  const cores = Object.entries(written).flatMap(([key, value]) =>
    CORE_KEYS.includes(key) ? [{ key, value }] : [],
  );
  return [
    ...(config.privileged ? [{ kind: 'privileged', name: 'privileged', lines: [], paths: [] } as const] : []),
    ...mounts
      .filter(({ kind, key }) => kind !== 'volume' && key.startsWith('mp'))
      .map((mount) => of('mount', mount.key, mountValue(mount, ''), [mount.source])),
    ...devices
      .filter((device) => mappingPath(device) === null && !KERNEL_DEVICES.test(device.path))
      .map(({ key, path }) =>
        of(isDiskDevice(path) ? 'mount' : 'device', key, path, path.startsWith('/') ? [path] : []),
      ),
    ...raw.map(rawSetting),
    ...(hookscript === null ? [] : [of('file', 'hookscript', hookscript, [hookscript])]),
    ...(vm?.snippets === undefined ? [] : [of('file', 'cicustom', '', vm.snippets)]),
    ...(vm?.media ?? []).map(({ key, source }) => of('image', key, `${source},media=cdrom`, [source])),
    ...(cores.length === 0 ? [] : [{ kind: 'cores', name: 'cores', lines: cores, paths: [] } as const]),
  ];
}

/** The first may contain a secret. The others depend on the node, or on the owners that the restore has given the files. */
const NOT_PORTABLE = /^lxc\.(environment|net|id_?map)/;

/** Whether an operator can be advised to set the raw line on any node. */
export function isPortable(line: ArchivedConfig['raw'][number]): boolean {
  const { kind, isOptional } = rawSetting(line);
  return !NOT_PORTABLE.test(line.key) && (kind === 'raw' || (kind === 'device' && isOptional === true));
}

export function rawSetting(line: ArchivedConfig['raw'][number]): HostSetting {
  const { key, value } = line;
  const rule = keyRule('lxc', key);
  const path = mountEntrySource(value);
  const isMount = rule?.mounts === true;
  if (!path.startsWith('/') || !(isMount || rule?.namesFile === true))
    return { kind: 'raw', name: key, lines: [], paths: [] };
  if (KERNEL_DEVICES.test(path)) return { kind: 'raw', name: path, lines: [], paths: [] };
  const options = value.trim().split(/\s+/)[3]?.split(',') ?? [];
  return {
    kind: isMount ? (mountEntryDataSource(value) === null ? 'device' : 'mount') : 'file',
    name: path,
    lines: [line],
    paths: [path],
    ...(isMount && options.includes('optional') ? { isOptional: true } : {}),
  };
}

/** The storages of the guest's disks; absent: one of them, or something else that its start needs, is on its node. */
export function sharedStoragesOf(
  { config, node }: GuestDetail,
  view: ClusterView | undefined,
): { sharedStorages?: string[] } {
  const { mounts, vm } = config;
  const volumes = [...mounts, ...(vm?.media ?? [])].map(({ source }) => storageOf(source));
  const storages = [...new Set([...volumes, vm?.cloudInitStorage ?? []].flat())];
  const isShared = (id: string): boolean =>
    view?.storages.some((each) => each.storage === id && each.node === node && each.shared) === true;
  const isTied = hostSettings(config).some(({ kind }) => ['mount', 'device', 'file'].includes(kind));
  return !isTied && mounts.every(({ kind }) => kind === 'volume') && storages.every(isShared)
    ? { sharedStorages: storages }
    : {};
}

/** Whether `pct restore` runs as root, in place of the API call. */
export function restoresAsRoot(
  { restoreVia }: Pick<ProtectedGuest['failover'], 'restoreVia'>,
  config: ArchivedConfig | null,
): boolean {
  return restoreVia === 'auto'
    ? config !== null && hostSettings(config).some(needsRootRestore)
    : restoreVia === 'shell';
}

/** The keys that a token's restore drops, and that a standby therefore lacks. */
export function keysDroppedByToken({ mounts, raw, vm }: ArchivedConfig): string[] {
  const binds = vm === undefined ? mounts.filter(({ kind }) => kind !== 'volume') : [];
  return [...new Set([...binds, ...raw].map(({ key }) => key))];
}

/** `dev0 (/dev/ttyUSB0)` */
export function settingLabel({ kind, name, paths, lowered }: HostSetting): string {
  if (lowered !== undefined) return `some of its vCPUs (${lowered} remain)`;
  if (kind === 'privileged') return 'a privileged container';
  return paths.length === 0 || paths.includes(name)
    ? configText(name)
    : `${name} (${paths.map(configText).join(', ')})`;
}

/** Whether a token's restore drops or refuses the setting. */
export function needsRootRestore({ kind, lines }: HostSetting): boolean {
  return kind === 'privileged' || kind === 'raw' || lines.some(({ key }) => /^(mp\d|lxc\.)/.test(key));
}
