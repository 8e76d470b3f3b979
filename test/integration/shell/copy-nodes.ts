/** Two directories that stand for the storages of two nodes, and the real scripts and rsync between them. */

import { randomFillSync } from 'node:crypto';
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import type { ArchiveTransfer, ShellCommand, ShellResult } from '../../../lib/model/runtime.ts';
import { parseCopyingStatus, type CopyingStatus } from '../../../lib/shell/copy-archive.ts';
import { rootShell } from '../../../lib/shell/ssh.ts';
import { systemClock } from '../../../lib/util/clock.ts';
import { pollUntil } from '../../../lib/util/poll.ts';

export const MIB = 1024 ** 2;

/** Runs the command here instead of on the host. */
export const LOCAL_SSH = `#!/bin/sh
while :; do
  case $1 in -o | -l) shift 2 ;; -*) shift ;; *) break ;; esac
done
shift
exec sh -c "$*"
`;

export class TwoDirectories {
  readonly from: string;
  readonly to: string;
  readonly #root: string;

  /** `root`: an empty directory. The names have a space, as that of a mount point may. */
  constructor(root: string, to = join(root, 'to pve2')) {
    this.#root = root;
    this.from = join(root, 'from pve1');
    this.to = to;
    for (const dir of [this.from, this.to, join(root, 'bin')]) mkdirSync(dir, { recursive: true });
    this.setSsh(LOCAL_SSH);
  }

  get path(): string {
    return `${join(this.#root, 'bin')}:${process.env['PATH'] ?? ''}`;
  }

  setSsh(script: string): void {
    this.setProgram('ssh', script);
  }

  setProgram(name: string, script: string): void {
    writeFileSync(join(this.#root, 'bin', name), script, { mode: 0o755 });
  }

  /** Writes an archive of random data with its log, and returns the order that copies it. */
  archive(vmid: number, mebibytes: number): ArchiveTransfer {
    const stem = `vzdump-lxc-${vmid}-2026_11_22-21_00_03`;
    const block = Buffer.alloc(MIB);
    for (let n = 0; n < mebibytes; n += 1)
      appendFileSync(join(this.from, `${stem}.tar.zst`), randomFillSync(block));
    writeFileSync(join(this.from, `${stem}.log`), 'INFO: Finished Backup\n');
    return {
      source: { node: 'pve1', host: '127.0.0.1', directory: this.from },
      directory: this.to,
      name: `${stem}.tar.zst`,
      bytes: mebibytes * MIB,
      notes: 'web’s "$(notes)"',
      bytesPerSecond: 1024 * MIB,
      reserveBytes: 0,
      stallSeconds: 300,
      isUrgent: false,
    };
  }

  run(order: ShellCommand): Promise<ShellResult> {
    const node = hostname().split('.')[0] ?? '';
    return rootShell(
      { shell: { kind: 'local' }, node, host: '127.0.0.1', order },
      { path: this.path, pmxcfs: this.#root },
    );
  }

  /** The script's output, or why it has refused. */
  async start(copy: ArchiveTransfer): Promise<string> {
    const result = await this.run({ kind: 'copy-archive', ...copy });
    return result.kind === 'ended' ? result.output : result.kind === 'begun' ? '' : result.why;
  }

  async status(): Promise<CopyingStatus> {
    const result = await this.run({ kind: 'read-copying', directory: this.to });
    if (result.kind !== 'ended') throw new Error(JSON.stringify(result));
    return parseCopyingStatus(result.output);
  }

  end(): Promise<CopyingStatus> {
    return pollUntil(systemClock, undefined, {
      what: 'the copy',
      everyMs: 100,
      limitMs: 120_000,
      read: () => this.status(),
      isDone: ({ kind }) => kind !== 'running',
    });
  }
}
