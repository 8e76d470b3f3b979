/**
 * kinds.json: records which guests are virtual machines. state.json has this too, but an earlier version that shares
 * the state drops unknown fields there, whereas it doesn't touch this file. The file doesn't exist without virtual
 * machines.
 */
import { isDeepStrictEqual } from 'node:util';
import { join } from 'node:path';
import * as z from 'zod';
import { GuestKind } from '../model/cluster/guest-kind.ts';
import type { State } from '../model/state/state.ts';
import { DurableJson } from './durable.ts';

const Kinds = z.object({
  version: z.literal(1),
  /** The current copy of each guest, by guest name. */
  guests: z.record(z.string(), z.object({ cluster: z.string(), vmid: z.number().int(), type: GuestKind })),
});
type Guests = z.infer<typeof Kinds>['guests'];

export interface KindsFile {
  /** Returns the state with the missing kinds filled in. Throws StateError. */
  fillIn(state: State): State;
  /** Writes the state's kinds if they have changed. Throws StateError, and the errors of `assertHeld`. */
  save(state: State, assertHeld: () => void): void;
}

function kindsFile(folder: string): DurableJson<z.infer<typeof Kinds>> {
  return new DurableJson(join(folder, 'kinds.json'), {
    schema: Kinds,
    version: 1,
    what: 'guest type file',
    advice: 'move the file away; the next run recreates it from the clusters',
  });
}

/** The names of all known virtual machines; none if the directory doesn't exist. Throws StateError. */
export function virtualMachines(folder: string): string[] {
  return Object.keys(kindsFile(folder).peek()?.guests ?? {});
}

/** `folder`: the directory of state.json. */
export function openKinds(folder: string): KindsFile {
  const file = kindsFile(folder);
  return {
    fillIn(state) {
      const lacking = Object.entries(file.peek()?.guests ?? {}).flatMap(([name, { cluster, vmid, type }]) => {
        const record = state.containers[name];
        const current = record?.current ?? null;
        if (record === undefined || current === null || current.type !== undefined) return [];
        if (current.cluster !== cluster || current.vmid !== vmid) return [];
        const attempt = record.attempt === null ? null : { ...record.attempt, type };
        return [[name, { ...record, current: { ...current, type }, attempt }] as const];
      });
      return lacking.length === 0
        ? state
        : { ...state, containers: { ...state.containers, ...Object.fromEntries(lacking) } };
    },
    save({ containers }, assertHeld) {
      const guests: Guests = Object.fromEntries(
        Object.entries(containers).flatMap(([name, { current }]) =>
          current?.type === 'qemu'
            ? [[name, { cluster: current.cluster, vmid: current.vmid, type: current.type }]]
            : [],
        ),
      );
      if (!isDeepStrictEqual(guests, file.peek()?.guests ?? {}))
        file.write({ version: 1, guests }, assertHeld);
    },
  };
}
