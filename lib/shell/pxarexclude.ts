/** The script that searches a stopped container for a `.pxarexclude` file. It follows the preamble of scripts.ts. */

/** Ends before the limit of a shell command, so that the failure has its reason. */
const LIMIT_SECONDS = 50;

/**
 * Mounts each volume read-only with the call that vzdump uses. `pct mount` would write a lock into the config, which
 * stays if the search is killed. The lock file keeps the container from starting meanwhile.
 */
const SEARCH = String.raw`
my ($vmid, $dir) = @ARGV;
PVE::Cluster::cfs_update();
PVE::LXC::Config->lock_config($vmid, sub {
  die "CT $vmid is running\n" if PVE::LXC::check_running($vmid);
  PVE::LXC::Config->foreach_volume(PVE::LXC::Config->load_config($vmid), sub {
    my ($key, $disk) = @_;
    return if $disk->{type} ne "volume" || ($key ne "rootfs" && !$disk->{backup});
    my $mount = { type => "volume", volume => $disk->{volume}, mp => "/", ro => 1 };
    PVE::LXC::mountpoint_mount($mount, $dir, PVE::Storage::config());
    system("find", $dir, qw(-xdev -name .pxarexclude -size +0 -printf), "found $key:/%P\\n", "-quit") == 0
      && system("umount", $dir) == 0 or die "cannot read $key\n";
  });
});
`;

/** Argument: the vmid. The mounts are in a private namespace, so they end with the search. */
export const FIND_PXAREXCLUDE_SCRIPT = `
dir=$(mktemp -d) || refuse ''
timeout ${LIMIT_SECONDS} unshare --mount perl -MPVE::Cluster -MPVE::LXC -MPVE::Storage -e '${SEARCH}' "$1" "$dir" 2>&1
code=$?
rmdir "$dir"
[ $code != 124 ] || echo 'it takes more than ${LIMIT_SECONDS} s'
ended $code
`;

/** The first file that was found, as in `rootfs:/srv/.pxarexclude`; null: there is none. */
export function parsePxarexclude(output: string): string | null {
  return /^found (.*)/m.exec(output)?.[1] ?? null;
}
