/** Records the new node of a migrated copy in its lineage line. From then on, its old node may fail or be switched off. */
import { migratedCopies, moveText, type Migrated } from '../../decide/copies/migrated.ts';
import { copyName } from '../../decide/copies/names.ts';
import { FailedError } from '../../errors.ts';
import { ctOrVm } from '../../model/guest-kind.ts';
import type { Container } from '../../model/inventory.ts';
import { formatLineage, parseLineage, withLineage } from '../../model/lineage.ts';
import { guestsAt } from '../../model/lookup.ts';
import type { Observation } from '../../model/observation.ts';
import { observeClosely } from '../operation/observe-closely.ts';
import { setConfig } from '../operation/read-back.ts';
import { journalled } from '../operation/small.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';
import type { Finding } from './finding.ts';

/** The notes of a locked guest can't be written, so it waits for a later run. */
export function migrations(container: Container, observation: Observation): Finding[] {
  const isLocked = ({ cluster, vmid }: Migrated): boolean => {
    const view = observation.clusters[cluster];
    return view === undefined || guestsAt(view, vmid).some(({ lock }) => lock !== null);
  };
  return migratedCopies(container, observation)
    .filter((moved) => moved.problem === null && !isLocked(moved))
    .map((moved) => {
      const key = copyName({ ...moved, node: moved.to }, container.cluster);
      return {
        container: container.name,
        text: `${moveText(moved)}: its lineage is updated`,
        act: (context) =>
          journalled(context, container, `follow ${key}, which was migrated from ${moved.from}`, () => [
            { name: 'bring its line up to date', run: (c) => follow(c, moved) },
          ]),
      };
    });
}

/** Reads the facts again before it writes. */
async function follow(context: OperationContext, moved: Migrated): Promise<string> {
  const { container, signal } = context;
  const { cluster, to: node, vmid } = moved;
  const now = migratedCopies(container, await observeClosely(context, container)).find(
    (one) => one.cluster === cluster && one.vmid === vmid,
  );
  if (now === undefined) return `the lineage of ${ctOrVm(moved)} is up to date`;
  if (now.problem !== null) throw new FailedError(now.problem);
  const api = await quorateApi(context, cluster);
  const { description } = await api.guestDetail(now.to, vmid, { signal });
  const line = parseLineage(description);
  if (line === null || formatLineage(line) !== formatLineage(now.line) || now.to !== node)
    throw new FailedError(`${ctOrVm(moved)} has changed since it was read on ${node}`);
  await setConfig(context, api, { node, vmid }, { description: withLineage(description, { ...line, node }) });
  return `${ctOrVm(moved)} belongs to ${node} now`;
}
