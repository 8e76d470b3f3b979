/** The script that reports how much data each thin volume contains, which the API does not. It follows the preamble of scripts.ts. */

/** An inactive thin volume reports no use. ZFS reports it before compression, as a backup reads it. */
export const READ_VOLUME_USE_SCRIPT = `
if command -v lvs >/dev/null; then
  said=$(lvs --noheadings --nosuffix --units b -o lv_attr,vg_name,lv_name,lv_size,data_percent 2>/dev/null)
  printf '%s\\n' "$said" | awk '
    $1 ~ /^t/ { print "pool", $2 "/" $3 }
    $1 ~ /^V/ && NF == 5 { printf "volume %s %.0f\\n", $3, $4 * $5 / 100 }'
fi
if command -v zfs >/dev/null; then
  zfs list -Hp -t volume,filesystem -o name,logicalreferenced 2>/dev/null | sed 's|^.*/||; s|^|volume |; s|\\t| |'
fi
ended 0
`;

export interface VolumeUse {
  /** The bytes of data, by the volume's name. */
  readonly volumes: ReadonlyMap<string, number>;
  /** The LVM thin pools, such as `pve/data`. */
  readonly pools: readonly string[];
}

export function parseVolumeUse(output: string): VolumeUse {
  const volumes = new Map<string, number>();
  // Volumes on two storages may have the same name.
  for (const [, name = '', bytes] of output.matchAll(/^volume (\S+) (\d+)$/gm))
    volumes.set(name, Math.max(Number(bytes), volumes.get(name) ?? 0));
  const pools = [...output.matchAll(/^pool ([\w.+-]+\/[\w.+-]+)$/gm)].flatMap(([, pool]) => pool ?? []);
  return { volumes, pools };
}
