/** Keeps names unique in the inventory, and vmids unique in their cluster, including those of future copies. */

import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { ownShareFirst, derivedIndex, derivedVmids, POOL_STEP } from '../../model/inventory/vmid-pool.ts';
import { addTo } from '../../util/lists.ts';
import type { YamlPath } from '../problems.ts';
import { wasRejected, type ParsedFile } from '../read/parsed-file.ts';
import { isJsonMap } from '../read/yaml.ts';
import { unquoted } from '../schema/fields.ts';
import { entryPath, rawGuestEntries } from './entries.ts';
import { sourceLocation, type ProblemCollector } from './problem-collector.ts';

/**
 * In other clusters, copies get 10000101, 20000101, … so that they aren't mistaken for copies of a guest there whose
 * original is also 101.
 */
const REMOTE_POOL_STEP = 10_000_000;
/** How many such vmids there are for each original's vmid. */
const REMOTE_STEPS = 99;
/** A cluster never keeps more copies of a guest than this: each leaves its disks there until they are cleaned up. */
const MAX_REMOTE_POOL_SIZE = 33;
const VMID_MAX = 999_999_999;

interface Claim {
  readonly owner: string;
  readonly where: string;
}

/**
 * Tracks which guest has claimed which vmid in a cluster. Vmids derived from an original's are not listed: one claim on
 * the original's vmid covers them all. If an inventory assigns one of the first nine to another guest, that is a
 * conflict; a later one simply belongs to that guest.
 */
export class VmidClaims {
  readonly #owners = new Map<string, Claim>();
  /** By cluster and original's vmid. */
  readonly #derived = new Map<string, Claim>();
  /** All vmids that any file assigns to a guest, by the vmid that they would derive from. */
  readonly #written = new Map<number, Set<number>>();
  /** By original vmid: the names of the guests, each in its own cluster, that have it. */
  readonly #sharers = new Map<number, string[]>();
  /** By cluster and original's vmid: how many REMOTE_POOL_STEP slots there are already assigned to copies. */
  readonly #steps = new Map<string, number>();
  readonly #report: ProblemCollector;
  constructor(report: ProblemCollector) {
    this.#report = report;
  }

  /** Claims the vmids of all originals, and reports vmids that are taken and names that are given twice. */
  claimOriginals(parts: readonly ParsedFile[]): void {
    const names = new Map<string, string>();
    for (const part of parts) {
      for (const { name, entry, path } of rawGuestEntries(part.data)) {
        const first = names.get(name);
        if (first === undefined) names.set(name, sourceLocation(part, path));
        else
          this.#report.add(
            part,
            path,
            `is already defined in ${first}`,
            'use a name that is unique in the inventory',
            true,
          );
        const vmid = isJsonMap(entry) ? unquoted(entry['vmid']) : undefined;
        const failover = isJsonMap(entry) ? entry['failover'] : undefined;
        const list = isJsonMap(failover) ? failover['vmids'] : undefined;
        for (const id of [vmid, ...(Array.isArray(list) ? list : [])]) this.#note(unquoted(id));
        if (typeof vmid !== 'number') continue;
        addTo(this.#sharers, vmid, name);
        this.#claim(part, vmid, name, [...path, 'vmid'], 'use each vmid only once per cluster');
      }
    }
  }

  /** Claims a guest's vmids for copies: the configured ones, or by default ones derived from its own vmid. */
  claimPool(
    part: ParsedFile,
    name: string,
    guest: { vmid: number; vmids: readonly number[] | undefined; needed: boolean },
  ): Pick<ProtectedGuest['failover'], 'vmids' | 'othersVmids'> {
    const given: YamlPath = [...entryPath(part, name), 'failover', 'vmids'];
    const own: YamlPath = [...entryPath(part, name), 'vmid'];
    const none = { vmids: [] };
    if (wasRejected(part, given)) return none;
    if (guest.vmids !== undefined) {
      for (const [index, vmid] of guest.vmids.entries()) {
        this.#claim(part, vmid, `${name} (failover.vmids)`, [...given, index], 'choose unused vmids');
      }
      const { vmids } = guest;
      return { vmids, ...this.#leftOut(guest.vmid, vmids) };
    }
    if (guest.vmid >= POOL_STEP) {
      if (guest.needed) {
        this.#report.add(
          part,
          own,
          'is too large to derive vmids for copies from it',
          'set failover.vmids to a list of free vmids',
        );
      }
      return none;
    }
    // A second guest with the same vmid has already been reported, and its pool would only repeat that.
    if (this.#owners.get(`${part.input.cluster}/${guest.vmid}`)?.owner !== name) return none;
    const vmids = derivedVmids(guest.vmid);
    const others = [...(this.#written.get(guest.vmid) ?? [])];
    for (const vmid of vmids.filter((candidate) => others.includes(candidate))) {
      const first = this.#ownerOf(part.input.cluster, vmid);
      if (first !== undefined)
        this.#reportTaken(part, vmid, first, own, 'set failover.vmids to a list of free vmids');
    }
    this.#derived.set(`${part.input.cluster}/${guest.vmid}`, {
      owner: `${name} (for copies)`,
      where: sourceLocation(part, own),
    });
    return { vmids, ...this.#leftOut(guest.vmid, vmids) };
  }

  /** Vmids that derive from an original's, but that some file assigns to another guest. */
  #leftOut(original: number, vmids: readonly number[]): Pick<ProtectedGuest['failover'], 'othersVmids'> {
    const others = [...(this.#written.get(original) ?? [])].filter((id) => !vmids.includes(id));
    return others.length === 0 ? {} : { othersVmids: others };
  }

  /**
   * Claims the vmids that a guest's copies may have in another cluster, in order of preference. Guests that have the
   * same vmid in separate clusters get equal shares, whether or not they all move there. The guest's own vmid is listed
   * but not claimed: only earlier versions gave it to a copy, and such copies must still be found.
   */
  claimInOtherCluster(
    cluster: string,
    name: string,
    { vmid, vmids }: { vmid: number; vmids: readonly number[] | undefined },
  ): readonly number[] {
    const place = `${cluster}/${vmid}`;
    const usedSteps = this.#steps.get(place) ?? 0;
    const { vmidShare } = this.shareOf({ name, vmid });
    const others = (vmidShare?.count ?? 2) - 1;
    const size = Math.max(1, Math.min(MAX_REMOTE_POOL_SIZE, Math.floor(REMOTE_STEPS / others)));
    const derived = Array.from({ length: size }, (_, index) => usedSteps + index + 1)
      .filter((step) => step <= REMOTE_STEPS)
      .map((step) => step * REMOTE_POOL_STEP + vmid);
    const isFree = (id: number): boolean => this.#isFree(cluster, id);
    const given = (vmids ?? []).filter(isFree);
    const placeOf = (candidate: number): number => Math.floor((candidate - vmid) / REMOTE_POOL_STEP) - 1;
    const pool = [
      ...given,
      ...ownShareFirst(derived, vmidShare, placeOf).filter((id) => id <= VMID_MAX && isFree(id)),
    ];
    this.#steps.set(place, usedSteps + size);
    for (const id of given)
      this.#owners.set(`${cluster}/${id}`, { owner: `${name} (for copies)`, where: name });
    const own = isFree(vmid) ? [vmid] : [];
    return [...new Set(vmidShare === undefined ? [...own, ...pool] : [...pool, ...own])];
  }

  shareOf({ name, vmid }: Pick<ProtectedGuest, 'name' | 'vmid'>): Pick<ProtectedGuest, 'vmidShare'> {
    const names = this.#sharers.get(vmid) ?? [];
    return names.length < 2 ? {} : { vmidShare: { index: names.indexOf(name), count: names.length } };
  }

  #isFree(cluster: string, vmid: number): boolean {
    const step = Math.floor(vmid / REMOTE_POOL_STEP);
    const taken = this.#steps.get(`${cluster}/${vmid % REMOTE_POOL_STEP}`) ?? 0;
    return this.#ownerOf(cluster, vmid) === undefined && (step === 0 || step > taken);
  }

  #claim(part: ParsedFile, vmid: number, owner: string, path: YamlPath, fix: string): void {
    const first = this.#ownerOf(part.input.cluster, vmid);
    if (first === undefined)
      this.#owners.set(`${part.input.cluster}/${vmid}`, { owner, where: sourceLocation(part, path) });
    else this.#reportTaken(part, vmid, first, path, fix);
  }

  #reportTaken(part: ParsedFile, vmid: number, { owner, where }: Claim, path: YamlPath, fix: string): void {
    this.#report.add(part, path, `vmid ${vmid} is already used by ${owner} in ${where}`, fix);
  }

  /** Records a vmid that a file assigns to a guest, if it could derive from another guest's vmid. */
  #note(vmid: unknown): void {
    if (typeof vmid !== 'number' || derivedIndex(vmid) === null) return;
    const original = vmid % POOL_STEP;
    this.#written.set(original, (this.#written.get(original) ?? new Set()).add(vmid));
  }

  #ownerOf(cluster: string | undefined, vmid: number): Claim | undefined {
    const own = this.#owners.get(`${cluster}/${vmid}`);
    if (own !== undefined || derivedIndex(vmid) === null) return own;
    const original = vmid % POOL_STEP;
    const given = this.#written.get(original)?.has(vmid) === true && !derivedVmids(original).includes(vmid);
    return given ? undefined : this.#derived.get(`${cluster}/${original}`);
  }
}
