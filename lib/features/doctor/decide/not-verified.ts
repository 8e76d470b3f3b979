/** Lists what a prediction relies on and could not be checked. These entries never change an exit code. Pure. */

import { unverifiedKeys } from '../../../decide/placement/unverified-keys.ts';
import type { DoctorContext } from './context.ts';
import type { DoctorFinding } from './facts.ts';
import { configsOf } from './guests/restores.ts';

export interface NotVerified {
  readonly cluster: string;
  /** The guest's name in the inventory. */
  readonly container: string;
  /** The config key, or another short name for what was not checked. */
  readonly key: string;
  readonly text: string;
}

/** `audit` prints no findings, so those that put a prediction in doubt are listed here too. */
export function doubtfulPredictions(
  { clusters }: DoctorContext,
  findings: readonly DoctorFinding[],
): NotVerified[] {
  const slow = new Map(
    findings.flatMap(({ id, name, text }) => (id === 'restore-slow' ? [[name, text]] : [])),
  );
  return clusters.flatMap(({ name: cluster, containers, facts }) =>
    containers
      .filter(({ isProtected }) => isProtected)
      .flatMap(({ guest: { name: container } }) =>
        Object.entries({ read: facts.gaps?.[0]?.text, restoreTimeout: slow.get(container) }).flatMap(
          ([key, text]) => (text === undefined ? [] : [{ cluster, container, key, text }]),
        ),
      ),
  );
}

export function unverifiedSettings({ clusters }: DoctorContext): NotVerified[] {
  return clusters.flatMap(({ name: cluster, containers, facts }) =>
    containers
      .filter(({ isProtected }) => isProtected)
      .flatMap((context) => {
        const { name: container, failover } = context.guest;
        const jobs = (facts.jobs ?? []).filter(
          ({ enabled, guests }) => enabled && context.at !== null && guests.includes(context.at.vmid),
        );
        const isLookedUp =
          failover.restoreVia !== 'api' &&
          context.guest.nodes.every(
            (target) =>
              clusters
                .find(({ name }) => name === target.cluster)
                ?.view?.nodes.find(({ name }) => name === target.node)?.paths !== null,
          );
        const found = [
          ...configsOf(context).flatMap((config) => unverifiedKeys(failover, config, isLookedUp)),
          ...(facts.waking?.[context.at?.node ?? ''] ?? [])
            .filter(({ cause }) => cause === 'timer')
            .map(({ text }) => ({
              key: 'fence',
              text: `the plug of its node has an auto-on timer (${text}); the prediction assumes that the copy starts before that`,
            })),
          ...jobs.flatMap(({ id, unchecked = [] }) =>
            unchecked.map((key) => ({
              key,
              text: `the backup job ${id} sets ${key}, whose effect on the backups is unknown`,
            })),
          ),
        ];
        const unique = new Map(found.map((entry) => [entry.text, entry]));
        return [...unique.values()].map((entry) => ({ cluster, container, ...entry }));
      }),
  );
}
