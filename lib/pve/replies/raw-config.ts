/** A guest's config as Proxmox VE returns it. */

export interface GuestConfig {
  /** All keys with a single value, as text. */
  readonly values: Readonly<Record<string, string>>;
  /** Raw `lxc.*` lines. */
  readonly raw: readonly { readonly key: string; readonly value: string }[];
}
