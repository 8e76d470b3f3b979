/** Restore settings: the storages for disks, the restore method, and the root shell that the method `shell` needs. */

import * as z from 'zod';
import { keyPrefixes } from '../../model/cluster/config-keys.ts';
import type { ShellConfig } from '../../model/inventory/inventory.ts';
import * as f from './fields.ts';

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
          'has no storage for the root disk',
          'add rootfs: NAME; unlisted mount points also use that storage',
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
      'Storage for the copy’s disks, or one storage per mount point. A volume that is not on the root disk’s storage stays on its own. Required for mode protect.',
    )
    .meta({ written: ['local-lvm', { rootfs: 'local-lvm', mp0: 'big' }] }),
  restoreStorageIn: z
    .record(f.clusterName, restoreStorage)
    .optional()
    .describe('Overrides `restoreStorage` per cluster.')
    .meta({ written: [{ office: 'local-zfs' }] }),
  restoreStorageOn: z
    .record(f.targetName, restoreStorage)
    .optional()
    .describe('Overrides `restoreStorage` per node.')
    .meta({ written: [{ pve2: 'local-zfs' }] }),
  restoreVia: z
    .enum(['api', 'auto', 'shell'])
    .optional()
    .describe(
      'auto: use the root shell for a guest with settings that a token cannot restore, check or remove. shell: always run `pct restore` as root (containers only). Both need `shell`. Default api.',
    ),
  acceptLoss: z
    .array(
      f.text(
        new RegExp(
          `^((${NUMBERED_LOSSES.join('|')})(0|[1-9]\\d{0,2})|virtiofs\\d{1,3}-data|cicustom|lxc\\.init|lxc\\.mount\\.entry|exclude-path)$`,
        ),
        'a mount point (mp0), a disk (scsi1), a device (dev0, usb0, hostpci0, virtiofs0), virtiofs0-data, cicustom, lxc.init, lxc.mount.entry or exclude-path',
        'mp0',
      ),
    )
    .max(256)
    .optional()
    .describe(
      'Mount points, disks, passed-through devices or exclude-path that no backup contains and that a copy may lack. Default none.',
    )
    .meta({ written: [['mp1']] }),
  shares: z
    .record(
      f.text(/^\/[^\n\0]+$/, 'the absolute path of a bind mount on the node', '/mnt/media'),
      f.text(/^(\/\/|[^/\n\0]+[:=])[^\n\0]+$/, 'a network share', '10.0.0.9:/export/media'),
    )
    .optional()
    .describe(
      'Bind mounts of network shares: the path on the node, and the share that a target must have there. Needs `restoreVia: auto`. Default none.',
    )
    .meta({ written: [{ '/mnt/media': '10.0.0.9:/export/media' }] }),
  runWithout: z
    .array(
      f.text(
        /^((mp|dev|usb|hostpci|serial|parallel)(0|[1-9]\d{0,2})|hookscript|cicustom|\/[^\n\0]+)$/,
        'a bind mount (mp0), a device (dev0, usb0, hostpci0), hookscript, cicustom or the path in a raw line',
        'dev0',
      ),
    )
    .max(256)
    .optional()
    .describe(
      'Devices and files that a copy runs without if its node lacks them, and bind mounts that stay with their node. Default none.',
    )
    .meta({ written: [['dev0', '/dev/nvidia0']] }),
  fewerCores: z
    .boolean()
    .optional()
    .describe('Lowers a VM’s vCPUs to the logical processors of a smaller target. Default false.'),
};

/** The bridges of one node, by the name of their network. */
export const bridges = z
  .record(
    f.text(/^[a-z][a-z0-9-]{0,31}$/, 'a network name (lower-case letters, digits, hyphens)', 'lan'),
    f.text(/^[a-zA-Z][\w.-]{0,14}$/, 'a bridge or vnet name', 'vmbr1'),
  )
  .transform((named, context): Readonly<Record<string, string>> => {
    const twice = Object.values(named).find((bridge, index, all) => all.indexOf(bridge) !== index);
    return twice === undefined
      ? named
      : f.refuse(context, `assigns ${twice} to two networks`, 'list each bridge once');
  });

const absolute = (what: string, example: string): z.ZodString =>
  f.text(/^\/[^\n\0]+$/, `the absolute path of ${what}`, example);

const ssh = f
  .strict({
    user: f
      .text(/^[a-z_][a-z0-9_-]{0,31}$/, 'a user name', 'root')
      .optional()
      .describe('SSH user, who must be able to run pct. Default root.'),
    port: f.count(1, 65_535).optional().describe('SSH port. Default 22.'),
    key: z
      .string()
      .regex(/^file:\/[^\n\0]+$/, {
        error: f.issueMessage(
          'must be file:PATH with an absolute path',
          'for example file:/etc/proxwarden/id_ed25519',
        ),
      })
      .optional()
      .describe('Private key without a passphrase, as file:PATH. Default: ssh’s own keys.')
      .meta({ written: ['file:/etc/proxwarden/id_ed25519'] }),
    knownHosts: absolute('a file on the ProxWarden host', '/etc/proxwarden/known_hosts')
      .optional()
      .describe(
        'File with the nodes’ host keys. Unknown or changed keys are rejected. Default: ssh’s own files.',
      )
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
    .strict({ ssh: ssh.describe('SSH settings. The login must work without prompts.') })
    .transform(({ ssh: config }): ShellConfig => config),
]);
