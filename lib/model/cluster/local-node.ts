/** Texts by their path below /etc/pve. */
export type ConfigFiles = Readonly<Record<string, string>>;

/** What root does on its own node without the API, so that it needs no token and no inventory. Throws StateError. */
export interface LocalNode {
  /** Whether the boot hold is the one that this version installs. */
  hasCurrentHold(): boolean;
  /** The configs of all nodes' guests, and the other files that an operator commonly edits. */
  readConfigs(): ConfigFiles;
  /** `path`: below /etc/pve. */
  writeGuestConfig(path: string, text: string): void;
  /** The guests that have a network interface on this node, with or without a config. */
  runningVmids(): number[];
  /** Null: the storage cannot be listed. */
  volumesOf(storage: string, vmid: number): Promise<string[] | null>;
}
