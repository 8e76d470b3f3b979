/** Proves for every copy of every container how sure it is that it does not run. `--explain` shows this. Pure. */
import type { Situation } from '../model/situation.ts';
import type { RequiredProof } from '../model/inventory/inventory.ts';
import { assess } from './decide.ts';
import { copyKey } from './copies/names.ts';
import type { Proof } from '../model/decision.ts';
import { isProofSufficient, proofOf, stepsToRaiseProof } from './proof/proof.ts';

export interface CopyProof {
  /** `pve1/101@0`. */
  readonly copy: string;
  readonly proof: Proof;
  /** The proof that the inventory demands, and whether the level is good enough for it. */
  readonly required: RequiredProof;
  readonly enough: boolean;
  /** The current copy answers well, so nothing has to be proven. */
  readonly wanted: boolean;
}

/** The proofs by container, copies with lower epochs last. */
export function copyProofs(input: Situation): ReadonlyMap<string, readonly CopyProof[]> {
  const { inventory, observation, state, now } = input;
  return new Map(
    assess(inventory, observation, state).map(({ guest, copies: allCopies, verdict }) => {
      const { current, superseded, pending } = allCopies;
      const required = guest.failover.proof;
      const copies = [...(current === null ? [] : [current]), ...pending, ...superseded];
      const proofs = copies.map((copy): CopyProof => {
        // Copies share their addresses, so an answer there speaks for the current one.
        const probes = copy === current ? (observation.probes[guest.name] ?? []) : [];
        const proof = proofOf({ copy, observation, probes, inventory, state, now });
        const enough = isProofSufficient(proof, guest.failover);
        const wanted = copy === current && verdict.kind === 'healthy';
        const raise = stepsToRaiseProof(proof, guest.failover);
        return { copy: copyKey(copy), proof: { ...proof, raise }, required, enough, wanted };
      });
      return [guest.name, proofs];
    }),
  );
}
