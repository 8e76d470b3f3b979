/** The log of a scenario: the time, source and text of each line, without values that differ between machines. */

import type { LabEvent } from '../../../lib/lab/types.ts';
import { installHoldCommand } from '../../../lib/model/cluster/hold-files.ts';

/** integration/shell/boot-hold runs these hundred lines. */
const INSTALL_HOLD = installHoldCommand();

const START = Date.UTC(2026, 10, 22, 12, 0, 0);

export class Log {
  readonly #lines: string[] = [];
  readonly #names = new Map<string, string>();
  readonly #counts = new Map<string, number>();
  readonly #folder: string;
  readonly #gates: boolean;
  #plan: string | null = null;
  /** How many events of each lab have been shown. */
  readonly #shown = new Map<string, number>();
  /** The line at which the present command began. */
  #mark = 0;

  /** `gates`: also shows the gates that a failover has passed. */
  constructor(folder: string, { gates }: { gates: boolean }) {
    this.#folder = folder;
    this.#gates = gates;
  }

  /** Adds a message from `at` (epoch ms of the lab). Further lines are aligned. */
  add(at: number, who: string, said: string): void {
    const shown = said.replace(INSTALL_HOLD, 'the commands that install the boot hold');
    const text = who !== 'err' || this.#gates ? shown : shown.replaceAll(/\n {2}pass {2}.*/g, '');
    this.#plan = /^to execute this plan .* --plan ([0-9a-f]{12})/.exec(text)?.[1] ?? this.#plan;
    const lines = this.#normal(text).split('\n');
    lines.forEach((line, index) => {
      const head = index === 0 ? `${since(at).padEnd(9)} ${who.padEnd(5)}` : ' '.repeat(15);
      this.#lines.push(`${head} ${line}`.trimEnd());
    });
  }

  blank(): void {
    if (this.#lines.length > 0) this.#lines.push('');
  }

  /** Adds a lab's events that haven't been shown. */
  events(events: readonly LabEvent[], who = 'lab'): void {
    for (const event of events.slice(this.#shown.get(who) ?? 0)) this.add(event.at, who, event.text);
    this.#shown.set(who, events.length);
  }

  mark(): void {
    this.#mark = this.#lines.length;
  }

  /** The lines since the last mark. */
  recent(): string {
    return this.#lines.slice(this.#mark).join('\n');
  }

  text(): string {
    return `${this.#lines.join('\n')}\n`;
  }

  /** The real id of the last printed plan. */
  lastPlan(): string | null {
    return this.#plan;
  }

  #normal(text: string): string {
    return text
      .replaceAll(this.#folder, '')
      .replace(/^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d /, '')
      .replaceAll(/op-\d{8}T\d{6}-[0-9a-f]{6}/g, (id) => this.#name('op', id))
      .replaceAll(/(?<=plan )[0-9a-f]{12}/g, (id) => this.#name('plan', id))
      .replaceAll(/(?<=--plan )[0-9a-f]{12}/g, (id) => this.#name('plan', id))
      .replaceAll(/UPID:(\w+):[0-9A-F]+:[0-9A-F]+:[0-9A-F]+:(\w+):(\d*):[^:\s]+:/g, 'UPID:$1:$2:$3')
      .replaceAll(
        /vzdump-(?:lxc|qemu)-(\d+)-(\d{4})_(\d\d)_(\d\d)-(\d\d)_(\d\d)_(\d\d)\.(?:tar|vma)\.zst/g,
        archiveName,
      )
      .replaceAll(/\b(process|pid) \d+ on \S+/g, '$1 N on HOST');
  }

  /** `op#1`, `op#2` … in the order in which they appear. */
  #name(kind: string, id: string): string {
    const known = this.#names.get(id);
    if (known !== undefined) return known;
    const count = (this.#counts.get(kind) ?? 0) + 1;
    this.#counts.set(kind, count);
    this.#names.set(id, `${kind}#${count}`);
    return `${kind}#${count}`;
  }
}

/** `+1m05s` since the scenario began. */
export function since(at: number): string {
  const seconds = Math.floor(Math.abs(at - START) / 1000);
  const sign = at < START ? '-' : '+';
  const hours = Math.floor(seconds / 3600);
  const minutes = Math.floor((seconds % 3600) / 60);
  const rest = `${String(minutes).padStart(hours > 0 ? 2 : 1, '0')}m${String(seconds % 60).padStart(2, '0')}s`;
  return `${sign}${hours > 0 ? `${hours}h` : ''}${rest}`;
}

/** A backup's name contains its time; the log shows it relative to the start. */
function archiveName(_: string, vmid: string, ...parts: string[]): string {
  const [year = 0, month = 1, day = 1, hour = 0, minute = 0, second = 0] = parts.slice(0, 6).map(Number);
  return `backup-of-${vmid}(${since(Date.UTC(year, month - 1, day, hour, minute, second))})`;
}
