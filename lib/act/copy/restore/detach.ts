/** Removes the devices and CD-ROM images that tie a restored VM to its old node and would prevent its start. */

import { guestLabel } from '../../../model/cluster/guest-kind.ts';
import type { GuestDetail } from '../../../model/cluster/observation.ts';
import { isDeletedFromCopy } from '../../../model/cluster/resource-mappings.ts';
import { storageOf } from '../../../model/cluster/volid.ts';
import type { PveApi } from '../../../pve/api.ts';
import { FailedError } from '../../../util/errors.ts';
import { configText } from '../../../util/text.ts';
import { setConfig } from '../../operation/read-back.ts';
import type { OperationContext } from '../../operation/steps.ts';

/** Idempotent. Throws PveError, or FailedError if a device is still there afterwards. */
export async function detachFromSource(
  context: OperationContext,
  api: PveApi,
  copy: GuestDetail,
): Promise<void> {
  await deleteDevices(context, api, copy);
  await ejectMedia(context, api, copy);
}

async function deleteDevices(context: OperationContext, api: PveApi, copy: GuestDetail): Promise<void> {
  const { guest, op, reporter, signal } = context;
  const unwanted = ({ config }: GuestDetail): string[] =>
    config.devices
      .filter((device) => isDeletedFromCopy(device, guest.failover.acceptLoss))
      .map(({ key }) => key);
  const keys = unwanted(copy);
  if (keys.length === 0) return;
  await setConfig(context, api, copy, { deleteDevices: keys });
  const left = unwanted(await api.guestDetail(copy.node, copy.vmid, { signal }));
  if (left.length > 0)
    throw new FailedError(
      `${guestLabel(copy)} on ${copy.node} still has ${left.join(', ')}, although the removal was accepted`,
    );
  const text = `removed ${keys.join(', ')} from ${guestLabel(copy)}, as the inventory allows`;
  reporter.report({ kind: 'note', level: 'info', container: op.container, text });
}

/** Keeps images that are on shared storage. Throws PveError: the token needs VM.Config.CDROM. */
async function ejectMedia(context: OperationContext, api: PveApi, copy: GuestDetail): Promise<void> {
  const media = copy.config.vm?.media ?? [];
  if (media.length === 0) return;
  const { storages } = await api.resources({ signal: context.signal });
  const shared = storages.filter((s) => s.node === copy.node && s.active && s.shared).map((s) => s.storage);
  const local = media.filter(({ source }) => !shared.includes(storageOf(source)));
  if (local.length === 0) return;
  await setConfig(context, api, copy, {
    hardware: Object.fromEntries(local.map(({ key }) => [key, 'none,media=cdrom'])),
  });
  context.reporter.report({
    kind: 'note',
    level: 'info',
    container: context.op.container,
    text: `${guestLabel(copy)} gets an empty CD-ROM drive because ${copy.node} may not have ${local.map(({ source }) => configText(source)).join(', ')}`,
  });
}
