/** Determines how certain it is that a copy is not running, with a truth table over the evidence. Pure. */

import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { Proof, ProofLevel } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { guestStep, onNode, shellStep, toRun } from '../../model/steps/steps.ts';
import { advice, joinAdvice, type Advice } from '../../util/advice.ts';
import { formatDuration } from '../../util/units.ts';
import { isSameVmid } from '../copies/clusters-and-vmids.ts';
import { stopOrphanStep } from '../copies/orphans.ts';
import { otherResponderText, silenceResponder } from '../nodes/address-conflicts.ts';
import { poweredNodeAdvice } from '../nodes/prove-off.ts';
import { fenceDoubt } from '../nodes/wrong-plug.ts';
import {
  afterCableCheck,
  allowConfirmation,
  confirmOff,
  ensureOff,
  failOver,
  isPlugOn,
  unplug,
} from '../remedies/failed-node.ts';
import { MAX_READ_AGE_MS, type Evidence, type ProofInput } from './evidence.ts';
import { withFenceDoubt } from './fence-doubt.ts';
import { evidenceOf } from './gather-evidence.ts';

/**
 * Corosync reports a node as offline after about eight seconds (docs/dev/proxmox.md, “Node failure”), and also does so for
 * a healthy node while a switch restarts. Its report alone therefore counts only after this host's own runs have seen
 * the node unreachable for this long.
 */
export const MIN_OFFLINE_MS = 60_000;

/** What spoils a proof and also forbids a fence. */
export type SharedCause = 'views' | 'witness';

interface Row {
  readonly row: string;
  readonly level: ProofLevel;
  readonly when: (e: Evidence) => boolean;
  readonly rests: (e: Evidence) => string[];
  /** `confirm`: an operator confirms that the node is powered off. */
  readonly raise: 'confirm' | ((e: Evidence, input: ProofInput) => (Advice | null)[]);
  /** An alternative to the confirmation. */
  readonly orElse?: string;
  readonly cause?: SharedCause;
}

/**
 * The truth table. The first matching row decides; each row has a test.
 * - 0, unknown: nothing is proven.
 * - 1, unreachable: the node is offline in a quorate view with at least two other votes, and nothing on it responds.
 * - 2, stopped: the copy's node is online, and reports that the copy is stopped and stays stopped.
 * - 3, fenced: a fence driver has read back "off" since the node stopped responding and no other reports "on", or an
 *   operator has confirmed that the node is off.
 */
export const TRUTH_TABLE: readonly Row[] = [
  {
    row: 'its cluster was not observed',
    level: 0,
    when: (e) => e.ageMs === null,
    rests: () => ['its cluster was not polled'],
    raise: () => ['make the cluster reachable'],
  },
  {
    row: 'the reads are not fresh',
    level: 0,
    when: (e) => e.ageMs !== null && Math.abs(e.ageMs) > MAX_READ_AGE_MS,
    rests: (e) => [`the last poll is ${Math.round((e.ageMs ?? 0) / 1000)} s old`],
    raise: () => ['try again'],
  },
  {
    row: 'the views disagree',
    cause: 'views',
    level: 0,
    when: (e) => e.disagreement !== null,
    rests: (e) => [e.disagreement ?? ''],
    raise: () => [
      advice`compare ${shellStep('pvecm status', 'none')} on all nodes, and fix the cluster network`,
    ],
  },
  {
    row: 'alive, and its config has been moved away from under it',
    level: 2,
    when: (e) => e.alive && e.movedFor !== null && e.missing.length === 0,
    rests: (e) => [
      `the config of ${guestLabel(e)} has been moved away from ${e.node} (${e.movedFor ?? ''} now has its vmid), and the netstat of ${e.node} shows no interface for it`,
    ],
    raise: () => [],
  },
  {
    row: 'alive: its node says that it is stopped for good',
    level: 2,
    when: (e) => e.alive && e.missing.length === 0,
    rests: (e) => [
      e.savedStopped === true
        ? `${e.node} reports that ${guestLabel(e)} was stopped before the running backup started, with onboot=0 and no HA start request`
        : `${e.node} reports that ${guestLabel(e)} is stopped, with no interface in netstat, onboot=0 and no HA start request`,
    ],
    raise: () => [],
  },
  {
    row: 'alive, and its node does not say that',
    level: 0,
    when: (e) => e.alive,
    rests: (e) => [`node ${e.node} is online`, ...e.missing],
    raise: (e, input) => [e.denied ? stopAdvice(e, input) : checkApiAdvice(e.node)],
  },
  {
    row: 'silent, but one of its addresses answers',
    level: 0,
    when: (e) => e.answering !== null,
    rests: ({ node, answering, off }) => [
      `node ${node} appears to be down, but ${answering?.probe ?? ''} responds (${answering?.reason ?? ''})`,
      ...(answering !== null && (answering.otherGuests !== undefined || off?.driver === 'manual')
        ? [otherResponderText(answering)]
        : []),
    ],
    raise: ({ answering }) => (answering === null ? [] : [silenceResponder(answering)]),
  },
  {
    // This also overrides a manual confirmation: the node may have been powered on since.
    row: "silent, but the node's own address answers a ping",
    level: 0,
    when: (e) => e.ping === true,
    rests: (e) => [`node ${e.node} appears to be down, but ${e.address ?? 'its address'} responds to ping`],
    raise: (e, input) => [
      advice`unless ${e.node} recovers within 3 min, ${ensureOff(input, e)}; ${e.address ?? 'its address'} must stop responding`,
    ],
  },
  {
    row: 'silent, but its witness reaches it',
    level: 0,
    when: (e) => e.isSeenByWitness,
    rests: (e) => [`node ${e.node} does not respond to the ProxWarden host, but the other node can reach it`],
    raise: (e) => [`check the network between the ProxWarden host and ${e.node}`],
  },
  {
    // A responding guest overrides a fence that may be the wrong one (evidence.ts).
    row: 'silent, but another container on it answers, and nobody has been there',
    level: 0,
    when: (e) => e.neighbour !== null,
    rests: ({ node, neighbour }) => [
      `node ${node} appears to be down, but its guest ${neighbour?.container ?? ''} responds (${neighbour?.probe ?? ''})`,
    ],
    // `failover --node` would not ask for the confirmation, because its decision does not check the neighbour.
    raise: (e, input) => [
      advice`find out what responds at ${e.neighbour?.probe ?? ''}, or ${isPlugOn(input, e) ? unplug(input, e) : ensureOff(input, e)} and ${confirmOff(input, [e], (target) => isPlugOn(input, target))}`,
    ],
  },
  {
    row: 'silent, and read back as off',
    level: 3,
    when: (e) => e.off !== null,
    rests: ({ node, off }) => [
      off?.driver === 'ha-watchdog'
        ? `node ${node} is offline; ${off.detail}`
        : `node ${node} does not respond, and ${off?.driver === 'manual' ? 'is powered off' : `its ${off?.driver ?? ''} fence reports power off`} (${off?.detail ?? ''})`,
    ],
    raise: () => [],
  },
  {
    row: 'silent, and its fences contradict each other',
    level: 0,
    when: (e) => e.conflict !== null,
    rests: ({ node, conflict }) => [`the fences of ${node} contradict each other; ${conflict ?? ''}`],
    raise: (e, input) => [advice`check ${e.node}; if it is powered off, ${confirmStep(input)}`],
  },
  {
    row: 'silent, and its witness is unclear',
    cause: 'witness',
    level: 0,
    when: (e) => e.witness !== null,
    rests: (e) => [`node ${e.node} does not respond, but ${e.witness ?? ''}`],
    raise: 'confirm',
  },
  {
    row: 'silent, stand-alone',
    level: 0,
    when: (e) => e.standalone,
    rests: (e) => [`stand-alone node ${e.node} does not respond, but may still be running`],
    raise: 'confirm',
  },
  {
    row: 'silent, as all of its cluster is',
    level: 0,
    when: (e) => e.remembered,
    rests: (e) => [`cluster ${e.cluster} is unreachable, but may still be running`],
    raise: 'confirm',
  },
  {
    row: 'silent, and there is no quorum',
    level: 0,
    when: (e) => !e.quorate,
    rests: () => ['no node with quorum responds'],
    raise: () => ['restore quorum'],
  },
  {
    row: 'silent, and in no list of nodes',
    level: 0,
    when: (e) => !e.listed,
    rests: (e) => [`node ${e.node} is not in the cluster's node list`],
    raise: 'confirm',
  },
  {
    row: 'offline, but its config has left the node',
    level: 0,
    when: (e) => e.isStranded === true,
    rests: (e) => [`node ${e.node} is offline, but may still run ${guestLabel(e)} without its config`],
    raise: 'confirm',
  },
  {
    row: 'offline, but its API was not asked',
    level: 0,
    when: (e) => !e.apiAsked,
    rests: (e) => [`the API of ${e.node} was not checked`],
    raise: 'confirm',
  },
  {
    row: 'offline, but fewer than two others say so',
    level: 0,
    when: (e) => e.others < 2,
    rests: (e) => [`node ${e.node} is offline, but only ${e.others} other vote confirms that`],
    raise: 'confirm',
  },
  {
    // Only a fence shows that a proxy is not forwarding the guest's own response.
    row: 'offline, but something responds for one of its guests',
    level: 0,
    when: (e) => e.foreign !== undefined,
    rests: ({ node, foreign }) => [
      `node ${node} is offline, but a check of its guest ${foreign?.container ?? ''} gets a response (${foreign?.probe ?? ''})`,
    ],
    raise: 'confirm',
  },
  {
    row: 'offline, but none of its addresses could be asked',
    level: 0,
    when: (e) => e.unasked !== null,
    rests: (e) => [
      `node ${e.node} is offline, but none of the guest's addresses could be checked (${e.unasked?.reason ?? ''})`,
    ],
    raise: 'confirm',
    orElse: 'add a check that uses the IP address of the guest',
  },
  {
    row: 'offline and silent, but the canaries are silent, too',
    level: 0,
    when: (e) => e.canaries !== null,
    rests: ({ node, canaries }) => [
      `node ${node} is offline, but only ${canaries?.count ?? 0} of ${canaries?.total ?? 0} canaries respond, so the ProxWarden host may have a network problem`,
    ],
    raise: 'confirm',
    orElse: 'fix the network of the ProxWarden host',
  },
  {
    row: 'offline and silent, but not watched for long enough',
    level: 0,
    when: (e) => e.silentMs === null || e.silentMs < MIN_OFFLINE_MS,
    rests: ({ node, silentMs }) => [
      silentMs === null
        ? `node ${node} has been offline for an unknown time`
        : `node ${node} has been offline for only ${formatDuration(Math.floor(silentMs / 1000) * 1000)}`,
    ],
    raise: 'confirm',
    orElse: `wait until ProxWarden has seen the node offline for ${formatDuration(MIN_OFFLINE_MS)}`,
  },
  {
    row: 'offline and silent',
    level: 1,
    when: () => true,
    rests: ({ node, others, ping, address, on }) => [
      `${others} other nodes with quorum report ${node} as offline, and its ${ping === false ? `API, its guests and ${address ?? 'its address'}` : 'API and its guests'} do not respond`,
      ...(on === null ? [] : [`its ${on.driver} fence reports power on (${on.detail})`]),
    ],
    raise: 'confirm',
  },
];

/**
 * The lowest level that the inventory accepts. With `same-vmid` it is at least "stopped": a node that is only
 * partitioned would keep running a guest whose config has been moved away, and nothing in the API would show it.
 */
export function requiredLevel({
  proof,
  identity,
}: Pick<ProtectedGuest['failover'], 'proof' | 'identity'>): ProofLevel {
  switch (proof) {
    case 'fenced':
      return 3;
    case 'stopped':
      return 2;
    case 'offline-accepted':
      return identity === 'same-vmid' ? 2 : 1;
  }
}

/**
 * Whether a proof meets the inventory's requirement. "stopped" is always sufficient, even where "fenced" is required:
 * only an online node yields "stopped", and its own report is the best possible evidence in that case.
 */
export function isProofSufficient(
  { level }: Pick<Proof, 'level'>,
  demanded: Parameters<typeof requiredLevel>[0],
): boolean {
  return level >= Math.min(requiredLevel(demanded), 2);
}

/**
 * The steps that would raise a proof to the required level. The first always suffices; the others only reach
 * "unreachable".
 */
export function stepsToRaiseProof(
  { raise }: Pick<Proof, 'raise'>,
  demanded: Parameters<typeof requiredLevel>[0],
): Advice[] {
  return requiredLevel(demanded) > 1 ? raise.slice(0, 1) : [...raise];
}

/** Words the steps that would raise a proof to the required level as one sentence. */
export function adviceToRaiseProof(proof: Proof, demanded: Parameters<typeof requiredLevel>[0]): Advice {
  return joinAdvice(stepsToRaiseProof(proof, demanded), '; ');
}

/**
 * Whether the copy's online node, its address or a fence contradicts the proof. If not, a response was only missing or
 * stale, and a retry may succeed.
 */
export function isContradicted(input: ProofInput): boolean {
  const e = evidenceOf(input);
  if (e.alive) return e.denied;
  const view = input.observation.clusters[e.cluster];
  const isDoubted = e.off === null && view !== undefined && fenceDoubt(input.state, view, e.node) !== null;
  return (
    e.answering !== null ||
    e.ping === true ||
    e.isSeenByWitness ||
    e.neighbour !== null ||
    e.on !== null ||
    e.conflict !== null ||
    isDoubted
  );
}

/** Computes the proof that `input.copy` is not running, from readings no older than ten seconds. */
export function proofOf(input: ProofInput): Proof {
  const evidence = evidenceOf(input);
  const found = TRUTH_TABLE.find((row) => row.when(evidence));
  if (found === undefined) throw new Error('no row of the truth table matches');
  const { row, level, rests, raise, orElse } = found;
  const steps = raise === 'confirm' ? [powerOffStep(input), orElse ?? null] : raise(evidence, input);

  return withFenceDoubt(
    {
      row,
      level,
      rests: rests(evidence),
      raise: steps.filter((step) => step !== null),
    },
    input,
    raise === 'confirm',
  );
}

export function sharedCauseOf(proof: Proof): SharedCause | undefined {
  return TRUTH_TABLE.find(({ row }) => row === proof.row)?.cause;
}

/** Returns the advice for an online node that does not respond to a read, which is no reason to stop anything. */
export function checkApiAdvice(node: string): Advice {
  return advice`${toRun(onNode(node, shellStep('systemctl status pveproxy pvedaemon', 'none')))}, and fix the error that it or the API reports`;
}

function stopAdvice(e: Evidence, { observation, state, copy, isSource }: ProofInput): Advice {
  if (e.movedFor !== null)
    return advice`${toRun(onNode(e.node, stopOrphanStep(e)))} to stop the guest that runs without a config`;
  const unlock = e.hasStaleLock ? advice`${toRun(onNode(e.node, guestStep(e, 'unlock')))}, then ` : '';
  const { status, onboot } = detailOfCopy(observation, copy) ?? {};
  const isCurrent = Object.values(state.containers).some(
    ({ current }) => current !== null && isSameVmid(current, copy),
  );
  // Without scheduled runs, nothing has done that since the node returned.
  if (status === 'stopped' && onboot === true && isSource !== true && !isCurrent)
    return advice`${unlock}run ${proxwarden('reconcile')}, which sets onboot=0 on ${guestLabel(e)}`;
  return advice`${unlock}stop ${guestLabel(e)} on ${e.node} and set onboot=0`;
}

function powerOffStep(input: ProofInput): Advice | null {
  const { copy, isSource } = input;
  const powered = isSource === true ? null : poweredNodeAdvice(input, copy);
  return powered ?? afterCableCheck(copy.node, advice`${ensureOff(input, copy)}, then ${confirmStep(input)}`);
}

function confirmStep(input: ProofInput): Advice | null {
  const { inventory, copy, isSource } = input;
  return isSource === true
    ? advice`${allowConfirmation(inventory, [copy])}${failOver(input, copy)}`
    : confirmOff(input, [copy]);
}
