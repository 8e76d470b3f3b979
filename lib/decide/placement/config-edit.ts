/** Finds the lines that a restored copy must lose and gain to fit its node. Pure. */

import type { ArchivedConfig } from '../../model/cluster/guest-config.ts';
import type { HostSetting } from '../../model/cluster/host-settings.ts';
import type { Fit } from './fit.ts';
import { hasSetting, staysWhenMissing } from './left-out.ts';

export interface ConfigEdit {
  readonly remove: HostSetting['lines'];
  /** These replace other values of their keys, except raw lines. */
  readonly set: HostSetting['lines'];
}

/** Null: the config fits. */
export function configEdit(config: ArchivedConfig, fits: readonly Fit[]): ConfigEdit | null {
  const edits = fits.map((fit) => editFor(config, fit));
  const remove = edits.flatMap((edit) => edit.remove ?? []);
  const set = edits.flatMap((edit) => edit.set ?? []);
  return remove.length + set.length === 0 ? null : { remove, set };
}

function editFor(config: ArchivedConfig, { setting, isKept }: Fit): Partial<ConfigEdit> {
  const { kind, name, lines } = setting;
  if (kind === 'cores')
    return { set: coreLines(setting).filter(({ key, value }) => (config.written?.[key] ?? '1') !== value) };
  if (isKept === hasSetting(config, setting)) return {};
  if (isKept) return { set: lines };
  if (kind === 'image') return { set: [{ key: name, value: 'none,media=cdrom' }] };
  return staysWhenMissing(setting) ? {} : { remove: lines };
}

function coreLines({ lines, lowered }: HostSetting): HostSetting['lines'] {
  const values = new Map([
    ['sockets', '1'],
    ['cores', '1'],
    ...lines.map(({ key, value }) => [key, value] as const),
  ]);
  if (lowered !== undefined) {
    values.set('sockets', '1').set('cores', String(lowered));
    if (Number(values.get('vcpus')) > lowered) values.set('vcpus', String(lowered));
  }
  return [...values].map(([key, value]) => ({ key, value }));
}
