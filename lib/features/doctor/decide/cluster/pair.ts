/** Checks a pair of stand-alone nodes, and simulates what its witness would report. Pure. */

import {
  isPaired,
  memberKey,
  pairViewOf,
  plugProblem,
  type PairedCluster,
} from '../../../../decide/nodes/pair.ts';
import { apiResponds } from '../../../../model/cluster/node-online.ts';
import type { ClusterView } from '../../../../model/cluster/observation.ts';
import { ONBOOT_DELAY_SECONDS, onbootDelayCommand } from '../../../../model/cluster/onboot-delay.ts';
import { heldAt } from '../../../../model/cluster/privileges.ts';
import type { Cluster } from '../../../../model/inventory/inventory.ts';
import { proxwarden } from '../../../../model/steps/actions.ts';
import type { Step } from '../../../../util/advice.ts';
import { finding, type ClusterContext, type DoctorContext } from '../context.ts';
import type { DoctorFacts, DoctorFinding, Subject } from '../facts.ts';

/** Completes the simulated view of a failed node. */
export function withSimulatedWitness(
  view: ClusterView,
  cluster: Cluster | undefined,
  facts: DoctorFacts,
): ClusterView {
  if (!isPaired(cluster) || view.remembered === undefined || !view.standalone) return view;
  const { peer } = cluster.pair;
  const witness = apiResponds(facts.observation.clusters[peer.cluster], peer.node)
    ? ({ result: 'unreachable', detail: 'no route to host' } as const)
    : ({ result: 'unclear', detail: `${peer.node} does not respond` } as const);
  return { ...view, pair: { ...pairViewOf(cluster, facts.state, facts.runner), witness } };
}

export function checkPairs({ clusters, facts }: DoctorContext): DoctorFinding[] {
  return clusters.flatMap((context) => {
    const { config, view } = context;
    if (!isPaired(config) || view === null) return [];
    const { node, peer } = config.pair;
    const about: Subject = { cluster: config.name, kind: 'node', name: node };
    if (!view.standalone)
      return [
        finding(
          'pair-unready',
          about,
          'the node is in a cluster, so it cannot be in a pair',
          'remove pair from the inventory',
        ),
      ];
    const risk = finding(
      'pair-risk',
      about,
      `if ${node} is powered on after a failover while ProxWarden is down or cannot reach it, its old guests start while their copies run on ${peer.node} (accepted: unseen-power-on)`,
      'after a failover, power it on only with:',
      [`proxwarden fence on ${memberKey(config)} --yes ${node}`],
    );
    const witness = clusters.find(({ name }) => name === peer.cluster);
    return [...obstacles(config, witness, facts, about), ...missingDelay(config, facts, about), risk];
  });
}

function missingDelay(cluster: PairedCluster, { state }: DoctorFacts, about: Subject): DoctorFinding[] {
  const seconds = state.pairChecks?.[memberKey(cluster)]?.onbootDelay;
  if (seconds === undefined || seconds >= ONBOOT_DELAY_SECONDS) return [];
  return [
    finding(
      'pair-no-delay',
      about,
      `the node's start delay is ${seconds} s, so after a failover it could start its old guests at boot before ProxWarden can prevent that`,
      `set the delay on ${cluster.pair.node}:`,
      [onbootDelayCommand(ONBOOT_DELAY_SECONDS)],
    ),
  ];
}

function obstacles(
  cluster: PairedCluster,
  witness: ClusterContext | undefined,
  { state, runner }: DoctorFacts,
  about: Subject,
): DoctorFinding[] {
  const { node, peer } = cluster.pair;
  const check = state.pairChecks?.[memberKey(cluster)];
  const found: DoctorFinding[] = [];
  const add = (text: string, fix: string, ...commands: (string | Step)[]): void =>
    void found.push(
      finding('pair-unready', about, `${text}, so the node would not be fenced automatically`, fix, commands),
    );
  const privileges = witness?.facts.privileges;
  if (privileges != null && !heldAt(privileges, `/nodes/${peer.node}`).has('Sys.AccessNetwork'))
    add(
      `the token of ${peer.node} lacks Sys.AccessNetwork`,
      'grant the privilege (asks for the root password):',
      proxwarden('init', [], { rights: true, cluster: peer.cluster }),
    );
  else if (check !== undefined && check.witness.result !== 'online')
    add(
      `${peer.node} cannot reach ${node} (${check.witness.detail})`,
      `allow connections from ${peer.node} to ${check.url}, without an HTTP proxy`,
    );
  const plug = plugProblem(cluster, check);
  if (plug !== null)
    add(
      plug,
      'set the plug to restore its last state; if it does not report that, set pair.plugsRestoreLastState: true',
    );
  if (pairViewOf(cluster, state, runner).isHostOnPair)
    add(`ProxWarden runs on ${node} or ${peer.node}`, 'run ProxWarden on a third machine');
  return found;
}
