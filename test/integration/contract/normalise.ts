/** Removes values from a response that differ in every run: times, process ids, sizes, digests, hardware addresses. */
export class Normaliser {
  readonly #genuineMacs = new Map<string, number>();
  readonly #labMacs = new Map<string, number>();

  genuine(answer: unknown): string {
    return JSON.stringify(normal(answer, '', this.#genuineMacs), null, 0);
  }

  lab(answer: unknown): string {
    return JSON.stringify(normal(answer, '', this.#labMacs), null, 0);
  }
}

/** Figures that depend on the machine and the moment. Their keys must exist, but their values are not compared. */
const VOLATILE = new Set(
  'cgroup-mode cpu mem disk maxdisk uptime netin netout diskread diskwrite pid pstart starttime endtime snaptime ctime size used avail total free used_fraction digest timestamp swap ssl_fingerprint cpuinfo kversion current-kernel loadavg wait idle memory rootfs ksm boot-info saved in out memhost statistics'.split(
    ' ',
  ),
);

function normal(value: unknown, key: string, macs: Map<string, number>): unknown {
  if (Array.isArray(value)) {
    if (value.some((one) => isRecord(one) && 't' in one)) return logLines(value, macs);
    if (value.some((one) => isRecord(one) && 'upid' in one)) return tasksOf(value);
    return (
      value
        .filter((one) => !JSON.stringify(one).includes('2021_01_01'))
        // A VM's network card gives itself such an address.
        .filter((one) => !(isRecord(one) && String(one['ip-address']).startsWith('fe80:')))
        .map((one) => normal(one, key, macs))
        .map((one) => JSON.stringify(one))
        .toSorted()
    );
  }
  if (isRecord(value)) {
    const keys = Object.keys(value).toSorted();
    return Object.fromEntries(
      keys
        // The lab's users have no addresses.
        .filter((candidate) => !(candidate === 'email' && 'userid' in value))
        // The total of all tasks ever run. For the lines of a log, the total follows from the lines.
        .filter((candidate) => !(candidate === 'total' && 'data' in value))
        .map((one) => [one, isVolatile(one, value) ? `<${one}>` : normal(value[one], one, macs)]),
    );
  }
  if (typeof value !== 'string') return value;
  if (key === 'tokenid') return value.replace(/\d+$/, '');
  if (key === 'content') return value.split(',').toSorted().join(',');
  return text(value, macs);
}

/** The lines of a log. Whether a worker had to wait a moment for a lock is chance, so that is left out. */
function logLines(lines: readonly unknown[], macs: Map<string, number>): string[] {
  return (
    lines
      .map((line) => (isRecord(line) ? text(String(line['t']), macs) : ''))
      .filter((line) => line !== 'trying to acquire lock...' && line !== ' OK')
      // These depend on the file system of the backup storage.
      .filter((line) => !line.startsWith('INFO: filesystem type on dumpdir'))
      // Lines of progress depend on the machine's speed.
      .filter(
        (line) =>
          !/^(INFO: processed |INFO: +\d\d?% |progress |\/bin\/bash: line |netdev net\d|rate limit for storage )|Trace\/breakpoint trap/.test(
            line,
          ),
      )
  );
}

function isVolatile(key: string, owner: Record<string, unknown>): boolean {
  // A guest's memory is configured, but a node's depends on the machine.
  if (key === 'maxmem') return owner['type'] === 'node';
  // For a cluster, this counts the changes of its corosync.conf.
  if (key === 'version') return owner['type'] === 'cluster';
  // A config has memory, swap and rootfs, too, but there they are settings.
  if (['memory', 'swap', 'rootfs'].includes(key)) return 'uptime' in owner;
  return VOLATILE.has(key) || key.startsWith('pressure');
}

/** Lists of tasks contain the whole history of a machine, so only the form of their entries is compared. */
function tasksOf(list: readonly unknown[]): unknown {
  const shapes = list.filter(isRecord).map((one) => {
    const state = 'endtime' in one ? 'ended' : 'running';
    return `${state}: ${Object.keys(one)
      .filter((key) => key !== 'tokenid' && key !== 'pid')
      .toSorted()
      .join(' ')}`;
  });
  return [...new Set(shapes)].toSorted();
}

function text(value: string, macs: Map<string, number>): string {
  return (
    value
      .replaceAll(/UPID:(\w+):[0-9A-F]{8}:[0-9A-F]{8}:[0-9A-F]{8}:/g, 'UPID:$1:…:')
      .replaceAll(/[0-9A-F]{2}(:[0-9A-F]{2}){5}/gi, (mac) => {
        const known = macs.get(mac) ?? macs.size + 1;
        macs.set(mac, known);
        return `<mac ${known}>`;
      })
      // The names of a backup server, its datastore and its users.
      .replaceAll(/\w+@pbs/g, '<user>')
      .replaceAll(/<user>@[\w.]+(:8007)?:\w+/g, '<repository>$1')
      .replaceAll(/(connect to )[\w.]+(?=:8007)/g, '$1<server>')
      .replaceAll(/(datastore[ /]'?|on store '|\/ds\/|store: "|locks\/)\w+/g, '$1<datastore>')
      .replaceAll(/template\/cache\/[^']+/g, 'template/cache/<template>')
      .replaceAll(/vzdumptmp\d+/g, 'vzdumptmp<pid>')
      .replaceAll(/--backup-time \d+/g, '--backup-time <time>')
      .replaceAll(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ/g, '<instant>')
      .replaceAll(/had to backup .*|reused .*|Uploaded backup catalog .*|Duration: .*/g, '<amounts>')
      .replaceAll(/\d{4}_\d\d_\d\d-\d\d_\d\d_\d\d/g, '<stamp>')
      .replaceAll(/\d{4}-\d\d-\d\d \d\d:\d\d:\d\d/g, '<time>')
      .replaceAll(/\w{3} \w{3} +\d+ \d\d:\d\d:\d\d \d{4}/g, '<date>')
      .replaceAll(/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, '<uuid>')
      .replaceAll(/\/proc\/\d+\//g, '/proc/<pid>/')
      .replaceAll(/conf\.tmp\.\d+/g, 'conf.tmp.<pid>')
      .replaceAll(/\(\d\d:\d\d:\d\d\)/g, '(<duration>)')
      .replaceAll(/transferred .* in \d+s/g, 'transferred <amount>')
      .replaceAll(/(Total bytes (?:read|written)): .*/g, '$1: <amount>')
      // How much data a VM's disks have, and how fast QEMU copied it.
      .replaceAll(
        /(INFO: 100% |backup is sparse: |transferred [\d.]+ [KMG]iB in |total bytes read |space reduction ).*/g,
        '$1<amounts>',
      )
      .replaceAll(/transferred [\d.]+ [KMG]iB in /g, 'transferred ')
      .replaceAll(/(CFG: size: |size=)\d+/g, '$1<size>')
      .replaceAll(/short vma extent \(.*\)/g, 'short vma extent <amounts>')
      .replaceAll('.qcow2', '.raw')
      .replaceAll(/fmt=.*/g, 'fmt=<format>')
      .replaceAll(/CTIME: .*/g, 'CTIME: <date>')
      .replaceAll(/resuming VM again after \d+ seconds/g, 'resuming VM again after <n> seconds')
      .replaceAll(/^[0-9a-f]{40}$/g, '<digest>')
      .replaceAll(/archive file size: \S+/g, 'archive file size: <amount>')
      .replaceAll(/online again after \S+ seconds/g, 'online again after <n> seconds')
      .replaceAll(/(old timestamp - dead\?|idle|active), <date>/g, '<lrm>')
      .replace(
        /^(INFO: starting new backup job: vzdump )(.*)$/,
        (_, start: string, rest: string) => start + options(rest),
      )
      // The resolver of the recorded machines had no network; other machines report the other error.
      .replaceAll('Temporary failure in name resolution', 'Name or service not known')
      .replaceAll(/!(ha|tst)\d+/g, '!$1')
  );
}

/** Sorts the options, since Perl's hashes have no order. */
function options(line: string): string {
  return (line.match(/--\S+ (?:'[^']*'|\S+)|\S+/g) ?? []).toSorted().join(' ');
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
