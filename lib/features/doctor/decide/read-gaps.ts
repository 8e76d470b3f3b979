/** What a diagnosis could not read. A failed read proves neither a fault nor a repair. Pure. */

import { apiResponds } from '../../../model/cluster/node-online.ts';
import type { ClusterFacts, DoctorFacts, ReadGap } from './facts.ts';

/** Those about a storage come first, since a hung share also delays other reads. */
export function gapsOf({ clusters, observation }: DoctorFacts): ReadGap[] {
  const gaps = Object.values(clusters).flatMap((cluster) => cluster.gaps ?? []);
  if (Object.values(observation.clusters).every(({ quorate }) => !quorate))
    gaps.push({ node: null, text: 'no node with quorum responded' });
  return gaps.toSorted((a, b) => Number(a.storage === undefined) - Number(b.storage === undefined));
}

export function gapAdvice({ node, storage }: ReadGap): string {
  return storage === undefined
    ? 'run `proxwarden doctor` for details'
    : `check the server and the disks of ${storage}; to test it, run \`pvesm list ${storage}\` on ${node ?? 'a node'}`;
}

/** The findings and obstacles that only certain facts can show, and whether those are missing. */
const SOURCES: readonly (readonly [id: RegExp, isUnread: (facts: ClusterFacts) => boolean])[] = [
  [/^backup-(job|gap|history|directory)/, ({ jobs, storages }) => jobs === null || storages === null],
  [/^(archives-|backup-job-unguarded)/, ({ jobs, archives }) => jobs === null || archives === null],
  [/^(privilege|token)-/, ({ privileges }) => privileges === null],
  [/^(quorum|qdevice)/, ({ votes, qdevice }) => votes === null || qdevice === 'unread'],
  [/^tls-/, ({ endpoints }) => endpoints.some(({ certificate }) => certificate === null)],
  [
    /^(clock|version)-/,
    ({ nodes }) => nodes.some((node) => node.clockOffsetMs === null || node.version === null),
  ],
];

/** Whether the facts could not show the warning with this key, which is an id followed by its subject. */
export function isUnobservable(key: string, { clusters, observation }: DoctorFacts): boolean {
  const [id = '', subject] = key.split(' ');
  if (id.startsWith('backup') && observation.backups.length === 0 && observation.unlisted !== undefined)
    return true;
  const isSilent = Object.values(observation.clusters).some((view) =>
    view.cluster === subject
      ? !view.quorate
      : view.nodes.some(({ name }) => name === subject && !apiResponds(view, name)),
  );
  return (
    isSilent || SOURCES.some(([ids, isUnread]) => ids.test(id) && Object.values(clusters).some(isUnread))
  );
}
