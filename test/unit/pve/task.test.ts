import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PveApi } from '../../../lib/pve/api.ts';
import { failureLine } from '../../../lib/pve/replies/task-log.ts';
import { createdArchive, waitForTask } from '../../../lib/pve/task.ts';
import { PveError } from '../../../lib/util/errors.ts';
import { jumpingClock, UPID } from '../../support/pve/harness.ts';

/** A task that runs for `runs` polls and then ends with this status and log. */
function fakeApi(
  runs: number,
  exitstatus: string,
  log: readonly string[] = [],
  trouble: (poll: number) => Error | null = () => null,
) {
  let polls = 0;
  const api: Pick<PveApi, 'taskStatus' | 'taskLog'> = {
    taskStatus(upid) {
      const error = trouble(++polls);
      if (error !== null) return Promise.reject(error);
      const running = polls <= runs;
      return Promise.resolve({ upid, node: 'pve1', running, exitstatus: running ? null : exitstatus });
    },
    // The log has one more line for each poll.
    taskLog: (_upid, options) =>
      Promise.resolve(log.slice(options?.start ?? 0, polls > runs ? undefined : polls)),
  };
  return { api, polls: () => polls };
}
const silence = () => new PveError('connection refused', { outcome: 'not-sent' });

async function failure(promise: Promise<unknown>): Promise<PveError> {
  const error: unknown = await promise.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  assert(error instanceof PveError, String(error));
  return error;
}

test('the poll interval grows with the task’s duration up to 5 s, and log lines arrive once and in order', async () => {
  const clock = jumpingClock();
  const { api } = fakeApi(250, 'OK', ['a', 'b', 'c', 'd']);
  const lines: string[] = [];
  const result = await waitForTask(api, UPID, {
    clock,
    limitMs: 3_600_000,
    onLog: (more) => lines.push(...more),
  });
  assert.deepEqual(result, { exitstatus: 'OK' });
  assert.deepEqual(lines, ['a', 'b', 'c', 'd']);
  assert.equal(clock.slept[0], 100);
  assert.equal(clock.slept.at(-1), 5000);
  let elapsed = 0;
  for (const pause of clock.slept) {
    assert(pause <= Math.max(100, elapsed / 30), `${pause} ms after ${elapsed} ms`);
    elapsed += pause;
  }
});

test('a task with warnings counts as successful', async () => {
  const { api } = fakeApi(0, 'WARNINGS: 2');
  assert.equal(
    (await waitForTask(api, UPID, { clock: jumpingClock(), limitMs: 1000 })).exitstatus,
    'WARNINGS: 2',
  );
});

test('the ERROR line gives the reason for "job errors"', async () => {
  const { api } = fakeApi(1, 'job errors', [
    "ERROR: Backup of VM 999 failed - unable to find VM '999'",
    'INFO: Failed at 2026',
    'INFO: Backup job finished with errors',
    'TASK ERROR: job errors',
  ]);
  const error = await failure(waitForTask(api, UPID, { clock: jumpingClock(), limitMs: 60_000 }));
  assert.equal(
    error.message,
    "vzdump of guest 101 on pve1 failed: there is no guest 999 on that node (Backup of VM 999 failed - unable to find VM '999')",
  );
  assert.equal(error.outcome, 'refused');
});

test('a missing privilege that only the task detects is reported with the command that grants it', async () => {
  const line =
    'unable to restore CT 401 - 403 Permission check failed (/sdn/zones/localnetwork/vmbr0, SDN.Use)';
  const { api } = fakeApi(0, line, [`TASK ERROR: ${line}`]);
  const upid = 'UPID:pve2:0000022B:00043D51:6B034DAF:vzrestore:401:proxwarden@pve!cli:';
  const error = await failure(waitForTask(api, upid, { clock: jumpingClock(), limitMs: 60_000 }));
  assert.equal(
    error.message,
    `vzrestore of CT 401 on pve2 failed: ${line}: token proxwarden@pve!cli lacks SDN.Use on /sdn/zones/localnetwork/vmbr0 — pveum acl modify /sdn/zones/localnetwork --users proxwarden@pve --tokens 'proxwarden@pve!cli' --roles PVESDNUser`,
  );
});
test('a task that failed without a log names its exit status', async () => {
  const { api } = fakeApi(0, 'CT is locked (backup)');
  const error = await failure(waitForTask(api, UPID, { clock: jumpingClock(), limitMs: 60_000 }));
  assert.match(
    error.message,
    /^vzdump of guest 101 on pve1 failed: the guest is locked by .* \(CT is locked \(backup\)\) — .*`pct unlock 101`/,
  );
});

test('a task whose worker died has an unknown outcome', async () => {
  const { api } = fakeApi(0, 'unexpected status', [
    "ERROR: can't acquire lock '/var/run/vzdump.lock' (wait = 0)",
  ]);
  const error = await failure(waitForTask(api, UPID, { clock: jumpingClock(), limitMs: 60_000 }));
  assert.equal(error.outcome, 'unknown');
  assert.match(error.message, /another backup is running on the node \(can't acquire lock/);
  const silent = fakeApi(0, 'unexpected status', ['INFO: creating archive']).api;
  const killed = await failure(waitForTask(silent, UPID, { clock: jumpingClock(), limitMs: 60_000 }));
  assert.equal(killed.outcome, 'unknown');
  assert.match(killed.message, /its worker crashed or was killed \(last log line: INFO: creating archive\)$/);
});

test('a backup whose worker died names its incomplete archive', async () => {
  const { api } = fakeApi(0, 'unexpected status', [
    "INFO: creating vzdump archive '/var/lib/vz/dump/vzdump-qemu-101-2026_11_22-12_00_00.vma.zst'",
    ...Array.from({ length: 200 }, () => 'INFO:   1% (1.0 GiB of 100.0 GiB) in 3s'),
  ]);
  const paths: string[] = [];
  const onIncompleteArchive = (path: string) => void paths.push(path);
  await failure(waitForTask(api, UPID, { clock: jumpingClock(), limitMs: 60_000, onIncompleteArchive }));
  assert.deepEqual(paths, ['/var/lib/vz/dump/vzdump-qemu-101-2026_11_22-12_00_00.vma.dat']);
});

test('the wait continues if the node briefly does not respond', async () => {
  const { api } = fakeApi(20, 'OK', [], (poll) => (poll > 3 && poll < 12 ? silence() : null));
  assert.equal(
    (await waitForTask(api, UPID, { clock: jumpingClock(), limitMs: 3_600_000 })).exitstatus,
    'OK',
  );
});

test('the wait ends with an unknown outcome if the node does not respond for a minute', async () => {
  const clock = jumpingClock();
  const start = clock.now();
  const { api } = fakeApi(20, 'OK', [], (poll) => (poll > 3 ? silence() : null));
  const error = await failure(waitForTask(api, UPID, { clock, limitMs: 3_600_000 }));
  assert.equal(error.outcome, 'unknown');
  assert.match(error.message, /no response from its node for 6\d s \(connection refused\)/);
  assert(clock.now() - start < 70_000);
});

test('the wait ends at once with an unknown outcome if the node does not know the task', async () => {
  const { api, polls } = fakeApi(
    5,
    'OK',
    [],
    () => new PveError('upid: no such task', { outcome: 'refused', status: 400 }),
  );
  const error = await failure(waitForTask(api, UPID, { clock: jumpingClock(), limitMs: 60_000 }));
  assert.equal(error.outcome, 'unknown');
  assert.equal(polls(), 1);
});

test('the limit ends the wait, not the task', async () => {
  const clock = jumpingClock();
  const start = clock.now();
  const error = await failure(waitForTask(fakeApi(Infinity, '').api, UPID, { clock, limitMs: 30_000 }));
  assert.match(error.message, /did not finish within 30 s/);
  assert.equal(error.outcome, 'unknown');
  assert.equal(clock.now() - start, 30_000);
});

test('the limit counts from the last progress', async () => {
  const clock = jumpingClock();
  const start = clock.now();
  const progressAt = (): number => Math.min(clock.now(), start + 100_000);
  await failure(waitForTask(fakeApi(Infinity, '').api, UPID, { clock, limitMs: 30_000, progressAt }));
  assert.equal(clock.now() - start, 130_000);
});

test('an aborted wait reports the reason', async () => {
  const controller = new AbortController();
  const wait = waitForTask(fakeApi(Infinity, '').api, UPID, {
    clock: jumpingClock(),
    limitMs: 1e9,
    signal: controller.signal,
    onProgress: ({ elapsedMs }) => elapsedMs > 1000 && controller.abort(new Error('SIGTERM')),
  });
  assert.match((await failure(wait)).message, /stopped waiting for .* \(SIGTERM\)/);
});

test('a failing log does not end the wait', async () => {
  const { api } = fakeApi(3, 'OK');
  const mute = { ...api, taskLog: () => Promise.reject(new PveError('no', { outcome: 'refused' })) };
  const silent: (string | null)[] = [];
  await waitForTask(mute, UPID, {
    clock: jumpingClock(),
    limitMs: 60_000,
    onProgress: (p) => silent.push(p.silent),
  });
  assert.deepEqual(silent, ['no', 'no', 'no']);
});

test('finds the archive that a vzdump created', () => {
  assert.equal(
    createdArchive(
      [
        "INFO: creating vzdump archive '/mnt/pve/shared/dump/vzdump-lxc-101-2026_11_22-20_16_47.tar.zst'",
        'TASK OK',
      ],
      'shared',
    ),
    'shared:backup/vzdump-lxc-101-2026_11_22-20_16_47.tar.zst',
  );
  assert.equal(
    createdArchive(["INFO: creating Proxmox Backup Server archive 'ct/101/2026-11-22T20:16:47Z'"], 'pbs'),
    'pbs:backup/ct/101/2026-11-22T20:16:47Z',
  );
  assert.equal(
    createdArchive(["INFO: creating Borg & Co. archive 'ct/101/nightly-1763600000'"], 'borg'),
    'borg:backup/ct/101/nightly-1763600000',
  );
  assert.equal(createdArchive(['TASK OK'], 'pbs'), null);
});

test('the decisive line is the last ERROR', () => {
  assert.equal(failureLine(['ERROR: one', 'ERROR: two', 'TASK ERROR: job errors']), 'two');
  assert.equal(
    failureLine(['ERROR: one', 'TASK ERROR: unable to restore CT 1 - x']),
    'unable to restore CT 1 - x',
  );
  assert.equal(failureLine(['TASK ERROR: job errors']), 'job errors');
  assert.equal(failureLine(['TASK OK']), null);
});

/** Logs as users have posted them: the cause is above the line that reports the failure. */
const failed = (code: number): string =>
  `command 'set -o pipefail && lxc-usernsexec -m u:0:100000:65536 -m g:0:100000:65536 -- tar cpf - --totals' failed: exit code ${code}`;
const HOOKSCRIPT_ERROR =
  "TASK ERROR: hookscript error for 101 on pre-start: command '/var/lib/vz/snippets/hook.sh 101 pre-start' failed: exit code 1";
const causes: readonly (readonly [string, RegExp, readonly string[]])[] = [
  [
    'the share is not writable',
    /: the container’s root user cannot write .* \(tar: \/mnt\/pve\/nas\/dump\/x\.tmp: Cannot open: Permission denied\) — set `tmpdir/,
    [
      'INFO: tar: /mnt/pve/nas/dump/x.tmp: Cannot open: Permission denied',
      'INFO: tar: Error is not recoverable: exiting now',
      `ERROR: Backup of VM 101 failed - ${failed(2)}`,
      'TASK ERROR: job errors',
    ],
  ],
  [
    'another owner on the backup server',
    /belong to root@pam, not to backup@pbs \(Error: backup owner check failed \(backup@pbs != root@pam\)\)/,
    [
      'INFO: Starting Backup of VM 100 (lxc)',
      'INFO: tar: ./x: Cannot open: No such file or directory',
      'ERROR: Backup of VM 100 failed - x',
      'INFO: Starting Backup of VM 101 (lxc)',
      'INFO: tar: ./log: file changed as we read it',
      'INFO: Error: backup owner check failed (backup@pbs != root@pam)',
      `ERROR: Backup of VM 101 failed - ${failed(255)}`,
      'TASK ERROR: job errors',
    ],
  ],
  [
    'ids that the node does not delegate',
    /does not allow the IDs .*uid range \[1000-1001\).* — copy the entries in \/etc\/subuid/,
    [
      'newuidmap failed to write mapping "newuidmap: uid range [1000-1001) -> [1000-1001) not allowed"',
      `TASK ERROR: unable to restore CT 101 - ${failed(1)}`,
    ],
  ],
  [
    'ids outside the container’s map',
    /files with uid 70000 and gid 70000.*Cannot change ownership/,
    [
      'tar: ./srv/media: Cannot change ownership to uid 70000, gid 70000: Invalid argument',
      'tar: Exiting with failure status due to previous errors',
      `TASK ERROR: unable to restore CT 101 - ${failed(2)}`,
    ],
  ],
  [
    'a Perl trace follows the error',
    /: Backup of VM 101 failed - could not create the snapshot: read timeout$/,
    [
      'ERROR: Backup of VM 101 failed - could not create the snapshot: read timeout',
      'ERROR: ',
      'ERROR: \teval {...} called at /usr/share/perl5/PVE/Storage.pm line 357',
      'TASK ERROR: job errors',
    ],
  ],
  [
    'a start hook reports the cause',
    /: mount: \/dev\/pve\/vm-101-disk-0: can't read superblock$/,
    [
      "mount: /dev/pve/vm-101-disk-0: can't read superblock",
      'run_buffer: 571 Script exited with status 255',
      'lxc_init: 845 Failed to run lxc.hook.pre-start for container "101"',
      "TASK ERROR: startup for container '101' failed",
    ],
  ],
  [
    'QEMU gives its reason after a warning',
    /failed: kvm: Host doesn't support requested features$/,
    [
      'swtpm_setup: Not overwriting existing state file.',
      "kvm: warning: host doesn't support requested feature: CPUID.01H:ECX.aes [bit 25]",
      "kvm: Host doesn't support requested features",
      'stopping swtpm instance (pid 2310) due to QEMU startup error',
      'TASK ERROR: start failed: QEMU exited with code 1',
    ],
  ],
  [
    'a helper of QEMU gives the reason',
    /failed: could not open .dev.net.tun$/,
    ['could not open /dev/net/tun', 'TASK ERROR: start failed: QEMU exited with code 1'],
  ],
  ['QEMU gives no reason', /QEMU exited with code 1$/, ['TASK ERROR: start failed: QEMU exited with code 1']],
  [
    'no other line gives a cause',
    /failed: exit code 2$/,
    ['INFO: creating archive', `TASK ERROR: unable to restore CT 101 - ${failed(2)}`],
  ],
  [
    'the last output of a hookscript, which has no word for an error',
    /hookscript error for 101 on pre-start: .* \(last output: the NAS is asleep\)$/,
    ['error count: 0', 'the NAS is asleep', '', HOOKSCRIPT_ERROR],
  ],
  [
    'a hookscript without output',
    /hookscript error for 101 on pre-start: .*exit code 1$/,
    [HOOKSCRIPT_ERROR],
  ],
];
for (const [what, says, log] of causes)
  test(`the error quotes the cause from the log: ${what}`, async () => {
    const { api } = fakeApi(0, 'job errors', log);
    const error = await failure(waitForTask(api, UPID, { clock: jumpingClock(), limitMs: 60_000 }));
    assert.match(error.message, says);
  });

test('the task of a VM never calls the guest CT', async () => {
  const nameOf = async (type: string, guest?: 'lxc' | 'qemu'): Promise<string | undefined> => {
    const upid = `UPID:pve1:00001234:00005678:65000000:${type}:201:root@pam:`;
    const wait = { clock: jumpingClock(), limitMs: 1000, guest };
    const { message } = await failure(waitForTask(fakeApi(0, 'job errors').api, upid, wait));
    return / of (.+) on pve1/.exec(message)?.[1];
  };
  assert.equal(await nameOf('vzdump', 'qemu'), 'VM 201');
  assert.equal(await nameOf('vzdump', 'lxc'), 'CT 201');
  // These task types are the same for both kinds.
  assert.equal(await nameOf('vzdump'), 'guest 201');
  assert.equal(await nameOf('hastart'), 'guest 201');
  assert.equal(await nameOf('qmstart'), 'VM 201');
  assert.equal(await nameOf('vzstart'), 'CT 201');
});
