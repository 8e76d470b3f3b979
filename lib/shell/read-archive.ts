/**
 * The script that verifies a backup archive by reading it, which needs no free space. It follows the preamble of
 * scripts.ts. The read runs in the background, and leaves its result in /run until the node reboots.
 */

/**
 * Arguments: the file, its decompressor, and the check of its content. The cached pages are dropped first, so that the
 * disk or the share is read. The decompressor compares its checksum only at the end, so its output is drained.
 */
const READ = `
echo $$ >pid
{
  sync "$1" && dd if="$1" iflag=nocache count=0 status=none && command exec 8<"$1" &&
    { nice $2 <&8 || : >broken; } | { nice $3 && cat; }
} >/dev/null 2>errors 9>&- || : >broken
if [ -e broken ]; then echo "failed $(grep . errors | head -n 1)"; else echo ok; fi >result.new
mv result.new result
`;

/** Arguments: that process, the volid, and a name for this read. The first call starts it, and every call reports on it. */
const REPORT = `
reader=$1 volid=$2 work=\${root%/*/*}/run/proxwarden-read/$3
case $volid in
  *.zst) unpack='zstd -qdc' ;;
  *.gz) unpack='gzip -dc' ;;
  *.lzo) unpack='lzop -dc' ;;
  *) unpack=cat ;;
esac
case \${volid##*/} in
  *.tar | *.tar.*) check='tar -tf - ./etc/vzdump/pct.conf' ;;
  *.vma | *.vma.*) check='vma verify -' ;;
  *) refuse "$volid is not an archive of vzdump" ;;
esac
for program in "\${unpack%% *}" "\${check%% *}"; do
  command -v "$program" >/dev/null || refuse "$program not found on $node"
done
mkdir -p "$work" && cd "$work" && command exec 9>lock || refuse "cannot write to $work on $node"
if ! flock -n 9; then
  echo "running $(sed -n 's/^pos:[[:space:]]*//p' "/proc/$(cat pid)/fdinfo/8")" 2>/dev/null
elif [ -e result ]; then
  cat result
else
  file=$(pvesm path "$volid" 9>&-) || refuse "$node cannot find $volid"
  rm -f broken pid
  setsid sh -c "$reader" proxwarden-read "$file" "$unpack" "$check" </dev/null >/dev/null 2>&1 &
  echo running
fi
ended 0
`;

export const READ_ARCHIVE_SCRIPT = [REPORT, READ] as const;

export type ArchiveReading =
  /** `bytes`: how much has been read; null: the file is not open. */
  | { readonly kind: 'running'; readonly bytes: number | null }
  | { readonly kind: 'ok' }
  | { readonly kind: 'failed'; readonly why: string };

export function parseArchiveReading(output: string): ArchiveReading {
  if (output === 'ok') return { kind: 'ok' };
  const [isRunning, bytes] = /^running(?: (\d+))?$/.exec(output) ?? [];
  return isRunning === undefined
    ? { kind: 'failed', why: output.replace(/^failed ?/, '') || 'the read was interrupted' }
    : { kind: 'running', bytes: bytes === undefined ? null : Number(bytes) };
}
