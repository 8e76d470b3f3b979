/** Checks that a guest with `backup.copy` has a usable backup that would survive its node. Pure. */

import { chooseBackup } from '../../../../decide/backups/choose.ts';
import { knownMacs } from '../../../../decide/backups/identity.ts';
import { keeperOf, transferProblemOf } from '../../../../decide/backups/keepers.ts';
import { apiResponds } from '../../../../model/cluster/node-online.ts';
import { proxwarden } from '../../../../model/steps/actions.ts';
import { finding, type DoctorContext, type GuestContext } from '../context.ts';
import type { DoctorFinding, Subject } from '../facts.ts';
import { survivingStorages } from './placement.ts';

export function checkCopiedBackup(
  { inventory, facts }: DoctorContext,
  { guest, at, choice }: GuestContext,
  about: Subject,
): DoctorFinding[] {
  const { observation, state } = facts;
  const view = observation.clusters[guest.cluster];
  const keeper = at?.cluster === guest.cluster ? keeperOf(guest, view, at.node) : null;
  // A keeper that is down has its own finding.
  if (at === null || keeper === null || !apiResponds(view, keeper.node)) return [];
  const problem = transferProblemOf(state, guest);
  if (problem !== undefined)
    return [
      finding(
        'backup-not-copied',
        about,
        `no new backup reaches ${keeper.node}: ${problem.text}`,
        problem.next,
      ),
    ];
  // So has a guest without any usable backup.
  if (choice?.chosen == null) return [];
  const surviving = survivingStorages(inventory, facts, guest, at);
  const { chosen } = chooseBackup(
    observation.backups.filter(({ storage }) => surviving.includes(storage)),
    {
      guest,
      current: at,
      macs: knownMacs(guest, at, observation, state.containers[guest.name]),
      now: facts.at,
    },
  );
  if (chosen !== null) return [];
  const text = `no usable backup has arrived on ${keeper.node}, and ${choice.chosen.volid} would fail with ${at.node}`;
  return [
    finding('backup-not-copied', about, text, 'wait for the copy, or create and copy a new backup:', [
      proxwarden('backup', guest.name),
    ]),
  ];
}
