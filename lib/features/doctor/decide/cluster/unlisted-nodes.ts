/** Finds the nodes that have joined a cluster since its inventory was written. Pure. */

import { isUnlistedNode, successionIn } from '../../../../decide/nodes/replaced.ts';
import { finding, type DoctorContext } from '../context.ts';
import type { DoctorFinding, FindingId } from '../facts.ts';
import type { Consequence } from '../predictions/consequence.ts';

export function checkUnlistedNodes({ inventory, clusters, facts }: DoctorContext): DoctorFinding[] {
  return clusters.flatMap(({ name: cluster, view, facts: { endpoints } }) =>
    (view?.nodes ?? [])
      .filter(({ name }) => isUnlistedNode(inventory, cluster, name))
      // An endpoint that does not respond may be the node's.
      .filter(({ name }) => endpoints.every(({ ok, node }) => ok && node !== name))
      .map(({ name }) => {
        const about = { cluster, kind: 'node', name } as const;
        const text = 'the node is not in the inventory';
        const targets = view?.nodes.map((node) => node.name).join(', ') ?? name;
        return facts.runner.handWritten?.includes(cluster) === true
          ? finding(
              'node-unlisted',
              about,
              text,
              `to use it for failovers, give the guests \`nodes: [${targets}]\``,
            )
          : finding('node-unlisted', about, text, 'to use it for failovers, run:', ['proxwarden init']);
      }),
  );
}

/** They follow from the old name in the inventory, and their own advice would lead to a plug or to manual edits. */
const SYMPTOMS: readonly FindingId[] = [
  'fence-missing',
  'fence-of-nobody',
  'candidate-unknown',
  'candidate-none',
  'node-unlisted',
];

/** Where a node was renamed or has a successor, one cause replaces the findings and obstacles that follow from it. */
export function withSuccessions(
  { inventory, clusters }: DoctorContext,
  found: { readonly findings: readonly DoctorFinding[]; readonly consequences: readonly Consequence[] },
): typeof found {
  return clusters.reduce((before, { name: cluster, view }) => {
    const succession = view === null ? null : successionIn(inventory, view);
    if (succession === null) return before;
    const { old, node } = succession;
    const text = `the inventory still names ${old}, whose place ${node} has taken`;
    const about = { cluster, kind: 'node', name: node } as const;
    const cause = { kind: 'succession', text, fix: 'run `proxwarden init`' } as const;
    return {
      findings: [
        {
          ...finding('node-unlisted', about, text, 'to update it, run:', ['proxwarden init']),
          level: 'fail' as const,
        },
        ...before.findings.filter((each) => each.cluster !== cluster || !SYMPTOMS.includes(each.id)),
      ],
      consequences: before.consequences.map((each) => {
        const gates = each.node === node ? ['quorum', 'proof', 'target'] : ['target'];
        return each.cluster === cluster && gates.includes(each.stuck?.gate ?? '') ? { ...each, cause } : each;
      }),
    };
  }, found);
}
