/** Keeps a poll or an operation on the programs and certificates of its own commit, when `sync` applies another. */

import type { Revision } from '../model/inventory/checkout.ts';
import type { Inventory } from '../model/inventory/inventory.ts';
import type { ProbeSpec } from '../model/inventory/probe.ts';
import type { Tls } from '../model/inventory/references.ts';
import type { Runtime } from '../model/runtime.ts';
import { pathInSnapshot, snapshotDir } from './read/clone.ts';

export function withPinnedFiles(
  runtime: Runtime,
  { checkout }: Pick<Inventory, 'checkout'>,
  revision: Revision | undefined = checkout?.revision,
): Runtime {
  if (checkout === undefined || revision === undefined) return runtime;
  const pin = (path: string): string =>
    pathInSnapshot(path, checkout.clone, snapshotDir(checkout.clone, revision.commit));
  const pinTls = (tls: Tls): Tls => (tls.kind === 'ca' ? { ...tls, path: pin(tls.path) } : tls);
  const pinCheck = (spec: ProbeSpec): ProbeSpec => {
    if (spec.kind === 'exec') return { ...spec, path: pin(spec.path) };
    return spec.kind === 'http' && spec.tls !== undefined ? { ...spec, tls: pinTls(spec.tls) } : spec;
  };
  return {
    ...runtime,
    exec: (request) => runtime.exec({ ...request, file: pin(request.file) }),
    probe: (spec, signal) => runtime.probe(pinCheck(spec), signal),
    dispatcher: (endpoint, tls, saved) => runtime.dispatcher(endpoint, pinTls(tls), saved),
  };
}
