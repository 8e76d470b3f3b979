/** What root does on its own node without the API, so that it needs no token and no inventory. Throws StateError. */
export interface LocalNode {
  /** Whether the boot hold is the one that this version installs. */
  hasCurrentHold(): boolean;
}
