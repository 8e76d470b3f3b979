/** The script that searches a stopped container for a `.pxarexclude` file. It follows the preamble of scripts.ts. */

/** Ends before the limit of a shell command, so that the failure has its reason. */
const LIMIT_SECONDS = 50;

/**
 * Mounts each volume read-only. `pct mount` would write a lock into the config, which stays if the search is killed. The
 * lock file keeps the container from starting meanwhile.
 *
 * After a power cut, even a read-only mount of ext4 replays the journal, or fails if it cannot. So an image or a device
 * is mounted without its journal, through a read-only loop device, which also skips the wait for multiple-mount
 * protection. The journal may then have the file's name or size, so it is searched too, and an empty file counts.
 */
const SEARCH = String.raw`
my ($vmid, $dir) = @ARGV;
$| = 1;
sub output { open(my $out, "-|", @_) or die "cannot run $_[0]\n"; $out }
sub is_dirty {
  my ($features) = grep { /^Filesystem features:/ } readline(output("dumpe2fs", "-h", $_[0]));
  ($features // die "cannot read the superblock of $_[0]\n") =~ /needs_recovery/;
}
sub is_in_journal {
  my $journal = output("debugfs", "-c", "-R", "cat <8>", $_[0]);
  read($journal, my $blocks, 65536);
  $blocks =~ /^\xc0\x3b\x39\x98/ or die "cannot read the journal of $_[0]\n";
  do { return 1 if index($blocks, ".pxarexclude") >= 0 } while read($journal, $blocks, 65536);
  0;
}
PVE::Cluster::cfs_update();
PVE::LXC::Config->lock_config($vmid, sub {
  die "CT $vmid is running\n" if PVE::LXC::check_running($vmid);
  PVE::LXC::Config->foreach_volume(PVE::LXC::Config->load_config($vmid), sub {
    my ($key, $disk) = @_;
    return if $disk->{type} ne "volume" || ($key ne "rootfs" && !$disk->{backup});
    my $mount = { type => "volume", volume => $disk->{volume}, mp => "/", ro => 1 };
    my $path = PVE::LXC::mountpoint_mount_path($mount, PVE::Storage::config());
    my $dirty = !-d $path && is_dirty($path);
    if (-d $path) { PVE::LXC::mountpoint_mount($mount, $dir, PVE::Storage::config()) }
    else { system("mount", "-t", "ext4", "-o", "ro,noload,loop", $path, $dir) == 0 or die "cannot mount $key\n" }
    my @size = $dirty ? () : qw(-size +0);
    system("find", $dir, qw(-xdev -name .pxarexclude), @size, "-printf", "found $key:/%P\\n", "-quit") == 0
      && system("umount", $dir) == 0 or die "cannot read $key\n";
    print "found $key:.pxarexclude\n" if $dirty && is_in_journal($path);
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

/**
 * The first file that was found, as in `rootfs:/srv/.pxarexclude`, or without a directory if only a journal has it.
 * Null: there is none.
 */
export function parsePxarexclude(output: string): string | null {
  return /^found (.*)/m.exec(output)?.[1] ?? null;
}
