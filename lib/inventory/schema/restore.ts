/** Restore settings: the storages for disks, the restore method, and the root shell that the method `shell` needs. */
import * as z from 'zod';
import * as f from './fields.ts';
import type { ShellConfig } from '../../model/inventory/inventory.ts';
import { keyPrefixes } from '../../model/cluster/config-keys.ts';

const NUMBERED_LOSSES = (['lxc', 'qemu'] as const).flatMap((kind) =>
  keyPrefixes(kind, ({ isAcceptable }) => isAcceptable === true),
);

const mountName = f.text(/^mp(0|[1-9]\d{0,2})$/, 'a mount point', 'mp0');

/** Storages for a copy's disks; `mounts` has those that differ from the root disk's. */
export interface RestoreStorages {
  readonly rootfs: string;
  readonly mounts: Readonly<Record<string, string>>;
}

const storages = z
  .record(z.union([z.literal('rootfs'), mountName]), f.storageName)
  .transform(({ rootfs, ...mounts }, context): RestoreStorages =>
    rootfs === undefined
      ? f.refuse(
          context,
          'names no storage for the root disk',
          'add rootfs: NAME; mount points that are not named go there, too',
        )
      : { rootfs, mounts },
  );

const restoreStorage = z.union([
  f.storageName.transform((rootfs): RestoreStorages => ({ rootfs, mounts: {} })),
  storages,
]);

export const restoreShape = {
  restoreStorage: restoreStorage
    .optional()
    .describe(
      'Storage for the disks of the copy, or { rootfs: NAME, mp0: NAME, … }. Required for mode protect.',
    )
    .meta({ written: ['local-lvm', { rootfs: 'local-lvm', mp0: 'big' }] }),
  restoreStorageIn: z
    .record(f.clusterName, restoreStorage)
    .optional()
    .describe('The same for copies in other clusters: { office: local-zfs }. Default: the same storage.')
    .meta({ written: [{ office: 'local-zfs' }] }),
  restoreStorageOn: z
    .record(f.targetName, restoreStorage)
    .optional()
    .describe('The same for copies on single nodes: { pve2: local-zfs }. Default: the same storage.')
    .meta({ written: [{ pve2: 'local-zfs' }] }),
  restoreVia: z
    .enum(['api', 'shell'])
    .optional()
    .describe(
      'shell: pct restore as root on the target, for what a token cannot restore (needs shell:); for containers only. Default api.',
    ),
  acceptLoss: z
    .array(
      f.text(
        new RegExp(
          `^((${NUMBERED_LOSSES.join('|')})(0|[1-9]\\d{0,2})|cicustom|lxc\\.init|lxc\\.mount\\.entry|exclude-path)$`,
        ),
        'a mount point (mp0), a disk (scsi1), a device (dev0, usb0, hostpci0, virtiofs0), cicustom, lxc.init, lxc.mount.entry or exclude-path',
        'mp0',
      ),
    )
    .max(256)
    .optional()
    .describe(
      'What no backup holds and a copy may do without: mount points, disks, devices passed through, exclude-path. Default none.',
    )
    .meta({ written: [['mp1']] }),
};

/** The bridges of one node, by the name of their network. */
export const bridges = z
  .record(
    f.text(/^[a-z][a-z0-9-]{0,31}$/, 'the name of a network (lower-case letters, digits, hyphens)', 'lan'),
    f.text(/^[a-zA-Z][\w.-]{0,14}$/, 'the name of a bridge or vnet', 'vmbr1'),
  )
  .transform((named, context): Readonly<Record<string, string>> => {
    const twice = Object.values(named).find((bridge, index, all) => all.indexOf(bridge) !== index);
    return twice === undefined
      ? named
      : f.refuse(context, `gives ${twice} to two networks`, 'name each bridge once');
  });

const absolute = (what: string, example: string): z.ZodString =>
  f.text(/^\/[^\n\0]+$/, `the absolute path of ${what}`, example);

const ssh = f
  .strict({
    user: f
      .text(/^[a-z_][a-z0-9_-]{0,31}$/, 'a user', 'root')
      .optional()
      .describe('User on the nodes, who must be able to run pct. Default root.'),
    port: f.count(1, 65_535).optional().describe('Port of sshd. Default 22.'),
    key: z
      .string()
      .regex(/^file:\/[^\n\0]+$/, {
        error: f.issueMessage(
          'must be file: and an absolute path',
          'for example file:/etc/proxwarden/id_ed25519',
        ),
      })
      .optional()
      .describe('Private key as file:PATH, without a passphrase. Default: what ssh takes by itself.')
      .meta({ written: ['file:/etc/proxwarden/id_ed25519'] }),
    knownHosts: absolute('a file on the runner', '/etc/proxwarden/known_hosts')
      .optional()
      .describe("The nodes' host keys; an unknown or another key is refused. Default: ssh's own files.")
      .meta({ written: ['/etc/proxwarden/known_hosts'] }),
  })
  .transform(({ user, port, key, knownHosts }): ShellConfig => ({
    kind: 'ssh',
    user: user ?? 'root',
    port: port ?? 22,
    key: key === undefined ? null : key.slice('file:'.length),
    knownHosts: knownHosts ?? null,
  }));

/** `shell: local`, or `shell: { ssh: { … } }`. */
export const shell = z.union([
  // Text, and not a literal: then a mapping is recognised as the other form, and its problems are reported.
  f
    .text(/^local$/, 'local, or { ssh: { … } }', 'shell: local')
    .transform((): ShellConfig => ({ kind: 'local' })),
  f
    .strict({ ssh: ssh.describe('How ssh reaches them; it never asks for anything.') })
    .transform(({ ssh: config }): ShellConfig => config),
]);
