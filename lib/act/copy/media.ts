/** Removes images from CD-ROM drives: a copy does not start on a node that lacks its image. */
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import type { GuestDetail } from '../../model/cluster/observation.ts';
import { storageOf } from '../../model/cluster/volid.ts';
import type { PveApi } from '../../pve/api.ts';
import { setConfig } from '../operation/read-back.ts';
import type { OperationContext } from '../operation/steps.ts';

/** Leaves images that are on a storage which all nodes share. Throws PveError: the token needs VM.Config.CDROM. */
export async function ejectMedia(context: OperationContext, api: PveApi, copy: GuestDetail): Promise<void> {
  const media = copy.config.vm?.media ?? [];
  if (media.length === 0) return;
  const { storages } = await api.resources({ signal: context.signal });
  const shared = storages.filter((s) => s.node === copy.node && s.active && s.shared).map((s) => s.storage);
  const local = media.filter(({ source }) => !shared.includes(storageOf(source)));
  if (local.length === 0) return;
  await setConfig(context, api, copy, {
    drives: Object.fromEntries(local.map(({ key }) => [key, 'none,media=cdrom'])),
  });
  context.reporter.report({
    kind: 'note',
    level: 'info',
    container: context.op.container,
    text: `${guestLabel(copy)} gets an empty CD-ROM drive: ${copy.node} may lack ${local.map(({ source }) => source).join(', ')}`,
  });
}
