/** Texts by their path below /etc/pve. */
export type ConfigFiles = Readonly<Record<string, string>>;

/** The guests that the boot hold may start. A list is valid until the hold takes ProxWarden for silent. */
export type HoldAnswer = 'all' | { readonly vmids: readonly number[]; readonly at: number };

export interface Votes {
  /** What corosync expects now. That includes a QDevice's vote. */
  readonly expected: number;
  /** The votes of the nodes in corosync.conf. */
  readonly configured: number;
}

/** What ProxWarden does on its own node without the API, so that it needs no token and no inventory. Throws StateError. */
export interface LocalNode {
  /**
   * Whether a boot hold that `reads` answers (the default), or markers, has yet to end during this boot. It may not have
   * begun. The hold of 0.11.0 reads only markers.
   */
  isHolding(reads?: 'answers' | 'markers'): boolean;
  /** Null: corosync does not respond. */
  votes(): Votes | null;
  /** `dir`: the local state directory. */
  answerHold(dir: string, answer: HoldAnswer): void;
  /** The configs of all nodes' guests, and the other files that an operator commonly edits. */
  readConfigs(): ConfigFiles;
  /** `path`: below /etc/pve. */
  writeGuestConfig(path: string, text: string): void;
  /** The guests that have a network interface on this node, with or without a config. */
  runningVmids(): number[];
  /** Null: the storage cannot be listed. */
  volumesOf(storage: string, vmid: number): Promise<string[] | null>;
}
