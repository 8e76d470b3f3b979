/** Recordings 27 to 34 of virtual machines: single responses from incidents on a cluster that `init` had set up. */

import * as z from 'zod';
import type { VmSpec, WorldSpec } from '../../../lib/lab/spec.ts';
import { DRILL_POOL, grantsFor, privilegesOf } from '../../../lib/model/cluster/roles.ts';
import { recorded } from './recordings.ts';
import { saved, world } from './replay-vm-world.ts';
import { at, edit } from './replay-world.ts';
import { TICKET, type Part, type Replay } from './replay.ts';

const TOKEN = 'PVEAPIToken=proxwarden@pve!cli=secret';
const START = at('6B2EC680');
const GRANTS = grantsFor(['local', 'nas']);
const BACKUP_TIME = '2026-12-25T19:39:34Z';
const MEMBERS: Part['skip'][number] = [
  /: pool/,
  "the members of a pool: ProxWarden reads them from the cluster's resources",
];

function privileges(): Record<string, string[]> {
  const byPath: Record<string, string[]> = {};
  for (const { path, role } of GRANTS) (byPath[path] ??= []).push(...privilegesOf(role));
  return byPath;
}

function vm(vmid: number, node: string, more: Partial<VmSpec> = {}): VmSpec {
  return {
    vmid,
    node,
    hostname: 'old',
    memoryMiB: 192,
    diskMiB: 128,
    firewall: '[OPTIONS]\nenable: 1\n',
    ...more,
  };
}

function part(file: string, more: Partial<WorldSpec>, rest: Partial<Part> = {}): Part {
  const storages = [
    { id: 'local', path: '/var/lib/vz', content: ['images'] },
    { id: 'nas', path: '/mnt/pve/nas', content: ['backup'], shared: true },
  ];
  const tokens = [{ id: 'proxwarden@pve!cli', secret: 'secret', privileges: privileges() }];
  return {
    files: [`vm/${file}`],
    start: START,
    speed: 1,
    world: world({}, { storages, tokens, pools: [DRILL_POOL], vms: [], throughputMiB: 10, ...more }),
    auth: (_, { token }) => (token === undefined ? TICKET : TOKEN),
    skip: [],
    ...rest,
  };
}

/** Starts the restore that the file's entries ask about. Its request was not recorded. */
function restore(replay: Replay, vmid: number, of: number, more = ''): Promise<void> {
  const [, upid] = /"(UPID:(\w+)[^"]+)"/.exec(JSON.stringify(replay.part.files.map(recorded))) ?? [];
  const node = upid?.split(':')[1] ?? 'pve2';
  const archive = `nas:backup/vzdump-qemu-${of}-2026_12_25-19_39_34.vma.zst`;
  return replay.begins(
    upid,
    `/nodes/${node}/qemu?vmid=${vmid}&storage=local&archive=${archive}${more}`,
    TOKEN,
  );
}

/** The node loses power during a restore, and boots again. Returns as soon as its API responds. */
async function interruptedRestore(replay: Replay, node: string, vmid: number): Promise<void> {
  await restore(replay, vmid, 203);
  await replay.pass(3);
  replay.lab.kill(node);
  await replay.pass(10);
  replay.lab.revive(node);
  while (replay.lab.status().nodes.find(({ name }) => name === node)?.api !== true) await replay.pass(1);
}

const WITH_BACKUP = { vms: [vm(203, 'pve1')], backups: [saved(START, 203, BACKUP_TIME)] };

export const usersWithoutTokens = part(
  '27-users-without-tokens',
  { tokens: [] },
  {
    before: {
      'users-full': (replay) => replay.does('POST', '/access/users?userid=anna@pve'),
      'users-full-by-token': async (replay) => {
        await replay.does('POST', '/access/users?userid=proxwarden@pve&comment=ProxWarden');
        await replay.does('POST', '/access/users/proxwarden@pve/token/cli?privsep=0&comment=ProxWarden');
      },
    },
    // The new token's secret is not known here. Its privilege Sys.Audit shows it the same list as root sees.
    auth: () => TICKET,
  },
);

export const missingProgram = part('28-agent-exec-missing-program', {
  vms: [vm(202, 'pve2', { running: true, agent: true })],
});

export const failbackBreaksOff = part(
  '29-failback-breaks-off',
  {
    vms: [
      ...[201, 202].map((vmid) => vm(vmid, 'pve2', { acl: { 'anna@pve': 'PVEVMUser' } })),
      vm(203, 'pve3', { acl: { 'anna@pve': 'PVEVMUser' } }),
      vm(1000203, 'pve1'),
    ],
    backups: [saved(START, 1000203, BACKUP_TIME, { truncated: true })],
  },
  {
    before: {
      'force-restore-cut-archive/status-final': (replay) => restore(replay, 203, 1000203, '&force=1'),
      // The remains were deleted, and with them the permissions of VM 203.
      'acl-afterwards': async (replay) => {
        await replay.does('DELETE', '/nodes/pve3/qemu/203');
        for (const role of new Set(GRANTS.map((grant) => grant.role)))
          if (!role.startsWith('PVE'))
            await replay.does('POST', `/access/roles?roleid=${role}&privs=${privilegesOf(role).join()}`);
        for (const { path, role, propagate } of GRANTS)
          await replay.does(
            'PUT',
            `/access/acl?path=${path}&roles=${role}&users=proxwarden@pve&propagate=${Number(propagate)}`,
          );
      },
    },
    skip: [MEMBERS],
  },
);

export const standbyInPool = part(
  '30-taken-standby-in-pool',
  {
    vms: [
      vm(999200201, 'pve2', { running: true, agent: true, pool: DRILL_POOL }),
      vm(1000202, 'pve1', { running: true, agent: true }),
    ],
  },
  { before: { 'its-end': (replay) => replay.pass(1) }, skip: [MEMBERS] },
);

export const targetFails = part('31-target-dies-in-restore', WITH_BACKUP, {
  before: { 'config-after-return': (replay) => interruptedRestore(replay, 'pve2', 5000201) },
});

const { description, meta, scsihw } = z
  .object({ data: z.object({ description: z.string(), meta: z.string(), scsihw: z.string() }) })
  .parse(recorded('vm/32-usb-stick-left-out').at(-1)?.body).data;
export const usbLeftOut = part(
  '32-usb-stick-left-out',
  {
    ...WITH_BACKUP,
    vms: [
      vm(203, 'pve1', {
        description,
        tags: ['proxwarden'],
        config: { meta, scsihw, usb0: 'host=10c4:ea60' },
      }),
    ],
  },
  // Every VM of the lab is created with that line; the recorded one was not.
  {
    before: {
      config: (replay) => edit(replay, 'pve2', 7203, (text) => text.replace('cores: 1\n', ''), 'qemu'),
    },
  },
);

export const targetReboots = part('33-target-reboots-in-restore', WITH_BACKUP, {
  before: {
    'tasks-of-vmid': async (replay) => {
      await interruptedRestore(replay, 'pve3', 7000203);
      await replay.pass(30);
    },
  },
});

export const staleTaskList = part('34-after-a-boot-task-list-says-running', WITH_BACKUP, {
  before: {
    'task-status-first-answer-after-boot': (replay) => interruptedRestore(replay, 'pve3', 7777),
    'task-list-some-seconds-later': (replay) => replay.pass(6),
  },
});
