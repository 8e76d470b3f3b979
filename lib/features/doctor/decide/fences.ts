/** Checks that fences exist where they are needed, respond, and report the correct power state. Pure. */
import { guestLabel } from '../../../model/cluster/guest-kind.ts';
import { requiredLevel } from '../../../decide/proof/proof.ts';
import { lowestEpochOf } from '../../../decide/copies/next-copy.ts';
import type { DoctorFinding, Subject } from './facts.ts';
import { fenceDeviceIds, switchesPower } from '../../../model/inventory/fence.ts';
import { unverifiedFences } from '../../../decide/nodes/verified-fences.ts';
import { hasMisreported, waitsForRehearsal } from '../../../decide/nodes/wrong-plug.ts';
import { isArmed } from '../../../decide/nodes/watchdog.ts';
import { groupByNode, finding, type ClusterContext, type DoctorContext } from './context.ts';
import { listed } from '../../../util/text.ts';
import { addTo } from '../../../util/lists.ts';

/** If a lower proof level is accepted, a failed node needs no fence. */
const FENCE_LEVEL = 2;

export function checkFences(context: DoctorContext): DoctorFinding[] {
  return [
    ...context.clusters.flatMap((cluster) =>
      cluster.view === null
        ? []
        : [
            ...checkPowerStates(cluster, context),
            ...checkAutoPowerOn(cluster),
            ...checkMissingFences(cluster),
            ...checkUnprotectedGuests(cluster, context),
          ],
    ),
    ...checkSharedDevices(context),
    ...context.clusters.flatMap((cluster) => [
      ...checkUntestedFences(cluster, context),
      ...checkSuspectFences(cluster, context),
    ]),
  ];
}

function nodeSubject(cluster: string, name: string): Subject {
  return { cluster, kind: 'node', name };
}

function checkPowerStates(
  { name: cluster, config, view }: ClusterContext,
  { facts }: DoctorContext,
): DoctorFinding[] {
  return Object.entries(config.nodes).flatMap(([name, { fence }]): DoctorFinding[] => {
    const about = nodeSubject(cluster, name);
    const node = view?.nodes.find((n) => n.name === name);
    if (node === undefined)
      return fence.length === 0
        ? []
        : [
            finding(
              'fence-of-nobody',
              about,
              `it has a fence in the inventory, and ${cluster} has no such node (${listed(view?.nodes.map((n) => n.name) ?? [])})`,
              'correct its name under nodes',
            ),
          ];
    const reads = view?.fences.filter((f) => f.node === name && f.driver !== 'manual') ?? [];
    return reads.flatMap((read) => {
      // A suspect fence has a separate finding.
      if (read.power === 'unknown' && !waitsForRehearsal(facts.state, `${cluster}/${name}`))
        return [
          finding(
            'fence-silent',
            about,
            `its ${read.driver} fence can't be read: ${read.detail}`,
            'without an answer the node is never taken for off; see the device, then',
            [`proxwarden fence status ${cluster}/${name}`],
          ),
        ];
      if (read.power === 'off' && node.online)
        return [
          finding(
            'fence-reads-off',
            about,
            `its ${read.driver} fence says off (${read.detail}), and the node is on: the wrong plug, or the wrong field or value in status`,
            'it would prove a running node dead; correct it before anything else, then',
            [`proxwarden fence status ${cluster}/${name}`],
          ),
        ];
      return [];
    });
  });
}

/**
 * Finds plugs that power a node on automatically. If the node then boots alone, its outdated configs make it start
 * guests that have since moved.
 */
function checkAutoPowerOn({ name: cluster, facts }: ClusterContext): DoctorFinding[] {
  return Object.entries(facts.waking ?? {}).flatMap(([node, settings]) =>
    settings.length === 0
      ? []
      : [
          finding(
            'fence-wakes',
            nodeSubject(cluster, node),
            `its plug gives it power after every power cut (${listed(settings)}), also when it had been switched off: it may start alone then, with old copies of what lives elsewhere by now`,
            'in the settings of the plug: let it return to its last state',
          ),
        ],
  );
}

/** Reports nodes that have no fence, but whose guests fail over only when the node is proven off. */
function checkMissingFences({ name: cluster, config, view, containers }: ClusterContext): DoctorFinding[] {
  if (view?.standalone === true) return [];
  const needingFence = containers.filter(
    (c) => c.isProtected && requiredLevel(c.guest.failover) >= FENCE_LEVEL,
  );
  return [...groupByNode(needingFence)].flatMap(([node, on]): DoctorFinding[] => {
    const fences = config.nodes[node]?.fence ?? [];
    if (fences.some(switchesPower)) return [];
    const who = listed(on.map((c) => c.guest.name));
    const about = nodeSubject(cluster, node);
    const manual = fences.some((f) => f.driver === 'manual');
    if (fences.some((f) => f.driver === 'ha-watchdog')) {
      const read =
        view === null ? null : view.fences.find((f) => f.node === node && f.driver === 'ha-watchdog');
      if (view === null || isArmed(view, node)) return [];
      return [
        {
          ...finding(
            'fence-not-armed',
            about,
            `its HA watchdog proves nothing (${read?.detail ?? 'not read'}): if it died now, ${who} ${manual ? 'would wait for your word' : "couldn't be failed over"}`,
            'it is armed while Proxmox VE runs a guest of that node under HA, on 8.x; or give it a smart plug',
          ),
          level: manual ? 'warn' : 'fail',
        },
      ];
    }
    return !manual
      ? [
          finding(
            'fence-missing',
            about,
            `it has no fence${fences.length === 0 ? '' : ` that proves anything (${fences.map((f) => f.driver).join(', ')} are for people)`}: when it dies ${who} can't be failed over, not even by hand`,
            `give it a smart plug under nodes.${node}.fence (.github/SETUP.md, step 3), or at least take a person's word: \`fence: [manual]\``,
          ),
        ]
      : [
          finding(
            'fence-manual',
            about,
            `its only fence is a person: when it dies ${who} wait${on.length === 1 ? 's' : ''} until somebody has looked and said so`,
            'a smart plug would make it automatic',
          ),
        ];
  });
}

/** Reports unprotected guests that fencing would also power off, even if the node was only cut off. */
function checkUnprotectedGuests(
  { name: cluster, config, view }: ClusterContext,
  { inventory }: DoctorContext,
): DoctorFinding[] {
  const ours = Object.values(inventory.guests).filter((c) => c.cluster === cluster && c.mode === 'protect');
  return Object.entries(config.nodes).flatMap(([node, { fence }]) => {
    if (!fence.some(switchesPower)) return [];
    const here = view?.guests.filter((g) => g.node === node && !g.template) ?? [];
    // A standby that has taken over can't be identified by its vmid, only by its lineage.
    const copies = (view?.lineages ?? []).filter(
      (copy) => copy.node === node && inventory.guests[copy.line.container]?.mode === 'protect',
    );
    const mine = here.filter(
      (g) =>
        ours.some((c) => lowestEpochOf(c, cluster, g.vmid) !== null) ||
        copies.some((copy) => copy.vmid === g.vmid),
    );
    const others = here.filter((g) => !mine.includes(g) && g.status === 'running');
    if (mine.length === 0 || others.length === 0) return [];
    return [
      finding(
        'bystanders',
        nodeSubject(cluster, node),
        `a fence takes down what else runs on it: ${listed(others.map((g) => `${g.name || 'a guest'} (${guestLabel(g)})`))}`,
        'nobody starts them elsewhere: protect them, too, if they matter',
      ),
    ];
  });
}

/**
 * Reports fences that have never been verified: their “off” may come from another machine's plug. If votes are lowered
 * after fencing, this is more serious than a note (votes.ts).
 */
function checkUntestedFences(
  { name, config, view, containers }: ClusterContext,
  { facts }: DoctorContext,
): DoctorFinding[] {
  if (view === null || (view.standalone && config.pair === undefined) || config.lowerVotes !== undefined)
    return [];
  const nodes = [...groupByNode(containers.filter((c) => c.isProtected)).keys()].filter(
    (node) =>
      unverifiedFences(facts.state, `${name}/${node}`, config.nodes[node]?.fence ?? []).length > 0 &&
      !waitsForRehearsal(facts.state, `${name}/${node}`),
  );
  const [first] = nodes;
  if (first === undefined) return [];
  return [
    {
      ...finding(
        'fence-untried',
        nodeSubject(name, first),
        nodes.length === 1
          ? `the fence of ${first} has never been tried: it may switch another machine`
          : `the fences of ${listed(nodes)} have never been tried: they may switch other machines`,
        'rehearse it some evening: the guests are shut down first, and started again afterwards',
        [`proxwarden rehearse ${first}`],
      ),
      // In a pair, an unverified plug is not switched automatically.
      level: config.pair === undefined ? 'note' : 'warn',
    },
  ];
}

/** Reports suspect fences, such as one that took another node down. Their “off” no longer proves anything. */
function checkSuspectFences({ name, config }: ClusterContext, { facts }: DoctorContext): DoctorFinding[] {
  return Object.entries(config.nodes).flatMap(([node, { fence }]) =>
    fence.some(switchesPower) && waitsForRehearsal(facts.state, `${name}/${node}`)
      ? [
          finding(
            'fence-untried',
            nodeSubject(name, node),
            hasMisreported(facts.state, `${name}/${node}`)
              ? 'its fence reported off while the node responded, and nobody has rehearsed it since'
              : 'its fence may be that of another machine: one went down within a minute of a fence, and nobody has rehearsed it since',
            'until then, what runs there waits for your word when it dies; some evening:',
            [`proxwarden rehearse ${node}`],
          ),
        ]
      : [],
  );
}

function checkSharedDevices({ clusters }: DoctorContext): DoctorFinding[] {
  const users = new Map<string, Subject[]>();
  for (const { name: cluster, config } of clusters)
    for (const [node, { fence }] of Object.entries(config.nodes))
      for (const device of fence.flatMap(fenceDeviceIds)) addTo(users, device, nodeSubject(cluster, node));
  return [...users].flatMap(([device, nodes]) => {
    const [first, ...others] = nodes;
    if (first === undefined || others.length === 0) return [];
    return [
      finding(
        'fence-shared',
        first,
        `its plug is that of ${listed(others.map((n) => n.name))} as well (${device}): switching one off takes down the other`,
        'give each node the address of its own plug',
      ),
    ];
  });
}
