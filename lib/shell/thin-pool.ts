/** The scripts that measure a directory's file system, and the LVM thin pool below it, whose use the file system does not show. */

/** `free_bytes` prints the free space of the current directory, including root's share, as Proxmox VE's API counts it. */
export const FREE_BYTES = `free_bytes() { echo $(($(stat -f -c '%f * %S' .))); }`;

/**
 * `thin_pool` prints the pool of the current directory, such as `pve/data`, or nothing. `pool_use POOL` prints its size
 * and its free bytes, and fails if they are unknown.
 */
export const POOL_FUNCTIONS = `
thin_pool() {
  local device all
  device=$(findmnt -n -o MAJ:MIN -T . | tail -n 1 | tr -d ' ')
  all=$(lvs --noheadings -o lv_attr,lv_kernel_major,lv_kernel_minor,vg_name,pool_lv) || return
  printf '%s\\n' "$all" | awk -v device="$device" '$1 ~ /^V/ && $2 ":" $3 == device { print $4 "/" $5 }'
} 2>/dev/null
pool_use() {
  LC_ALL=C lvs --noheadings --nosuffix --units b -o lv_size,data_percent "$1" |
    LC_ALL=C awk 'NF == 2 { printf "%.0f %.0f\\n", $1, $1 * (100 - $2) / 100 }' | grep .
} 2>/dev/null
`;

/** Arguments: a directory, and a pool or nothing. Measures that pool, or else the directory's file system. */
export const READ_SPACE_SCRIPT = `${FREE_BYTES}${POOL_FUNCTIONS}
if [ -n "$2" ]; then
  use=$(pool_use "$2") || refuse "cannot read the use of the thin pool $2 on $node"
else
  cd "$1" 2>/dev/null || refuse "cannot read $1 on $node"
  use="$(($(stat -f -c '%b * %S' .))) $(free_bytes)"
  if findmnt -n -o OPTIONS -T . 2>/dev/null | tail -n 1 | grep -qw noacl; then echo noacl; fi
fi
echo "space $use"
ended 0
`;

export interface Measured extends Pick<ThinPool, 'total' | 'used'> {
  /** The file system stores no ACLs, like most ZFS datasets. */
  readonly lacksAcls?: true;
}

export function parseSpace(output: string): Measured | null {
  const [, total, free] = /^space (\d+) (\d+)$/m.exec(output) ?? [];
  if (total === undefined) return null;
  const usage = { total: Number(total), used: Number(total) - Number(free) };
  return /^noacl$/m.test(output) ? { ...usage, lacksAcls: true } : usage;
}

/**
 * Argument: the directory. Deleted archives keep their space in the pool until it is discarded, so that comes first.
 * `fstrim` sees a deletion only after the journal's commit.
 */
export const READ_THIN_POOL_SCRIPT = `${POOL_FUNCTIONS}
cd "$1" 2>/dev/null || refuse "cannot read $1 on $node"
pool=$(thin_pool) || refuse "cannot list the logical volumes of $node" "run \\\`lvs\\\` on $node"
[ -n "$pool" ] || ended 0
timeout 10 sync -f . 2>/dev/null
timeout 10 fstrim "$(findmnt -n -o TARGET -T . | tail -n 1)" >/dev/null 2>&1
use=$(pool_use "$pool") || refuse "cannot read the use of the thin pool $pool on $node" "run \\\`lvs\\\` on $node"
echo "pool $pool $use"
awk -v pool="$pool" '
  /^[a-z]+:/ { id = $2; group = thin = "" }
  $1 == "vgname" { group = $2 }
  $1 == "thinpool" { thin = $2 }
  group "/" thin == pool { print "storage", id; thin = "" }' "$root/storage.cfg" 2>/dev/null
ended 0
`;

export interface ThinPool {
  readonly name: string;
  readonly total: number;
  readonly used: number;
  /** The cluster's storages that name this pool. */
  readonly storages: readonly string[];
}

export function parseThinPool(output: string): ThinPool | null {
  const [, name, total, free] = /^pool (\S+) (\d+) (\d+)$/m.exec(output) ?? [];
  const storages = [...output.matchAll(/^storage (\S+)$/gm)].flatMap(([, id]) => id ?? []);
  return name === undefined
    ? null
    : { name, total: Number(total), used: Number(total) - Number(free), storages };
}
