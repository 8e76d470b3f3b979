/** Describes proofs for operators. */

import type { Proof, ProofLevel } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { copyName } from '../copies/names.ts';

const LEVEL_TEXT: Readonly<Record<ProofLevel, string>> = {
  0: 'is not proven to be off',
  1: 'is probably off',
  2: 'is off',
  3: 'is off',
};

/** The result alone: `CT 101 on pve1 is probably off`. */
export function proofSummary(
  { level }: Proof,
  other: Parameters<typeof copyName>[0],
  seenFrom: string,
): string {
  return `${copyName(other, seenFrom)} ${LEVEL_TEXT[level]}`;
}

/** The result with its evidence: `CT 101 on pve1 is off because node pve1 does not respond…`. */
export function proofText(proof: Proof, other: Parameters<typeof copyName>[0], seenFrom: string): string {
  return `${proofSummary(proof, other, seenFrom)} because ${proof.rests.join('; ')}`;
}

/**
 * Describes an insufficient proof. Where the text alone does not explain that, names the inventory key that requires
 * more.
 */
export function insufficientProofText(
  proof: Proof,
  other: Parameters<typeof copyName>[0],
  { cluster, failover: { proof: demanded, identity } }: Pick<ProtectedGuest, 'cluster' | 'failover'>,
): string {
  const text = proofText(proof, other, cluster);
  if (proof.level === 0) return text;
  const key = demanded === 'offline-accepted' ? `identity: ${identity}` : `proof: ${demanded}`;
  return `${text}; failover.${key} requires stronger proof`;
}
