/** Invariant 2 for the writes on every volume: ProxWarden destroys none that is neither archived nor accepted. */

import type { Disk, Write } from '../../../lib/lab/storage/storage.ts';
import { isDrillVmid } from '../../../lib/model/copies/drill.ts';
import { parseLineage, type Lineage } from '../../../lib/model/copies/lineage.ts';
import { RENAMED, type Labs } from './labs.ts';
import { ADMIN_TOKEN } from './world.ts';

export class DataRule {
  readonly #commands = new Set<string>();
  /** The vmids that an operator's `cleanup` has deleted. */
  readonly #cleanedUp = new Set<number>();
  readonly #takeovers: { readonly at: number; readonly line: Lineage }[] = [];
  readonly #labs: Labs;

  constructor(labs: Labs) {
    this.#labs = labs;
  }

  /** Notes a writing call of this command of ProxWarden. */
  called(command: string, call: string, form: URLSearchParams, at: number): void {
    this.#commands.add(command);
    const [, deleted] = /^DELETE .*\/(?:lxc|qemu)\/(\d+)/.exec(call) ?? [];
    if (deleted !== undefined && command.startsWith('cleanup ')) this.#cleanedUp.add(Number(deleted));
    const line = parseLineage(form.get('description') ?? '');
    if (line?.phase !== 'live') return;
    if (!this.#takeovers.some((seen) => seen.line.vmid === line.vmid && seen.line.at === line.at))
      this.#takeovers.push({ at, line });
  }

  /** Whether an operator's failback has named the loss of that vmid's changes. */
  hasGivenUp(vmid: string): boolean {
    const named = new RegExp(`^failback .*--accept-loss (\\S+,)?changes:${vmid}\\b`);
    return [...this.#commands].some((command) => named.test(command));
  }

  violations(): string[] {
    return this.#labs.all
      .flatMap(({ storages }) => storages.destroyed)
      .filter(({ by }) => !ADMIN_TOKEN.startsWith(`${by}=`))
      .flatMap(({ disk, writes }) => {
        const lost = writes.find((write) => !this.#isAccepted(disk, write));
        return lost === undefined
          ? []
          : `2: ${disk.volid} was destroyed with what guest ${lost.vmid} wrote to ${lost.key} at ${new Date(lost.at).toISOString()}`;
      });
  }

  #isAccepted(disk: Disk, write: Write): boolean {
    const { vmid, key, isBackedUp, isIsolated } = write;
    if (isIsolated && isDrillVmid(vmid)) return true;
    const name = write.hostname.replaceAll(RENAMED, '');
    const accepted = [...this.#commands]
      .filter((command) => command.split(' ')[1] === name)
      .flatMap((command) => /--accept-loss (\S+)/.exec(command)?.[1]?.split(',') ?? []);
    if (vmid === disk.vmid && accepted.includes(disk.detachedAs ?? key)) return true;
    if (!isBackedUp) return false;
    return (
      accepted.includes(`changes:${disk.vmid}`) ||
      (this.#cleanedUp.has(vmid) && vmid === disk.vmid && this.#isFailoverLoss(name, write))
    );
  }

  /**
   * Whether the writer was the newest copy in service, and ProxWarden restored its successor afterwards. The failover has
   * reported that loss, and a confirmed cleanup accepts it.
   */
  #isFailoverLoss(name: string, { vmid, at }: Write): boolean {
    const own = this.#takeovers.filter(({ line }) => line.container === name);
    const last = own.findLast((takeover) => takeover.at <= at)?.line;
    const next = own.find((takeover) => takeover.at > at)?.line;
    return (last?.vmid ?? vmid) === vmid && next !== undefined && (next.adopted ?? next.was) === undefined;
  }
}
