/** The config file of `npm run test:real`. It describes one cluster. */

import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { parse } from 'yaml';
import * as z from 'zod';
import { InputError, messageOf } from '../../lib/util/errors.ts';
import { KINDS, storagesOf } from './combination.ts';
import { TOPOLOGIES } from './driver.ts';

export const USAGE = `usage: npm run test:real -- CONFIG [WORD…] [--list] [--keep]

Installs the packed tarball and runs the sequences of test/real/sequences
against a throwaway Proxmox VE cluster without guests. The suite cuts the power
of its nodes. This machine needs ssh and script, and must reach the nodes and
the guests.

  WORD    run the sequences whose label contains it. A label is
          NAME/TOPOLOGY/ACCESS, or NAME@GUEST+STORAGE+BACKUP/TOPOLOGY/ACCESS
  --list  print the labels, and do not contact the nodes
  --keep  stop at the first failure, and leave the cluster as it is

CONFIG is a YAML file:

  topology: three             # or two, two-qdevice, standalone (two nodes)
  nodes: { pve1: 10.0.0.11, pve2: 10.0.0.12, pve3: 10.0.0.13 }
  passwordFile: root-password # for the API and ssh; mode 0600
  backupServerPasswordFile: pbs-password # optional: root's, for a namespace
  storage:
    local: local-lvm          # for containers, on every node
    backup: nas               # shared, for backups
    shared: nas               # optional: shared, for the benchmark's container
    servers: [10.0.0.9]       # the servers of all network storages
  template: nas:vztmpl/web.tar.zst # a container with a web server on port 80
  webRoot: /var/www/html      # the directory that it serves
  combinations:               # optional: further guest kinds and storages
    - { guest: container, storage: local-zfs, backup: pbs }
    - { guest: vm, storage: local-lvm, backup: pbs }
  vm:                         # only for combinations with a VM
    image: nas:import/web.qcow2 # with cloud-init, the guest agent, and a web
                              # server that serves webRoot on port 80
    params: { memory: 1024 }  # optional: as for qm create
  standIns:                   # optional: what differs from a production setup,
    vm: no KVM                # by storage ID, or nodes, container or vm
  diskGiB: 2
  bridge: vmbr0
  guestAddresses: [10.0.0.101/24, 10.0.0.102/24, 10.0.0.103/24, 10.0.0.104/24]
  commands:                   # run by sh beside this file; must be idempotent
    on: ./give-power $NODE
    off: ./cut-power $NODE    # returns once the node is off
    disconnect: ./cable $NODE down
    connect: ./cable $NODE up`;

const Word = z.string().regex(/^\w[\w.-]*$/);
const Command = z.string().min(1);

const Config = z
  .strictObject({
    topology: z.enum(TOPOLOGIES),
    nodes: z
      .record(Word, z.ipv4())
      .transform((nodes) => Object.entries(nodes).map(([name, address]) => ({ name, address }))),
    passwordFile: z.string(),
    backupServerPasswordFile: z.string().optional(),
    storage: z.strictObject({
      local: Word,
      backup: Word,
      shared: Word.optional(),
      servers: z.array(z.string()).default([]),
    }),
    template: z.string(),
    webRoot: z.string().startsWith('/'),
    combinations: z.array(z.strictObject({ guest: z.enum(KINDS), storage: Word, backup: Word })).default([]),
    vm: z
      .strictObject({
        image: z.string().min(1),
        params: z.record(z.string(), z.union([z.string(), z.number()])).default({}),
      })
      .optional(),
    standIns: z.record(z.string(), z.string().min(1)).default({}),
    diskGiB: z.number().positive().default(2),
    bridge: Word.default('vmbr0'),
    guestAddresses: z.array(z.cidrv4()).min(4),
    commands: z.strictObject({ on: Command, off: Command, disconnect: Command, connect: Command }),
  })
  .refine(({ topology, nodes }) => nodes.length === (topology === 'three' ? 3 : 2), {
    path: ['nodes'],
    error: 'the number of nodes does not match the topology',
  })
  .refine(({ combinations, vm }) => vm !== undefined || combinations.every(({ guest }) => guest !== 'vm'), {
    path: ['vm'],
    error: 'a combination with a VM needs vm.image',
  })
  .superRefine((config, context) => {
    // A misspelled key would report a stand-in as real.
    const parts = ['nodes', ...KINDS, ...storagesOf(config)];
    for (const key of Object.keys(config.standIns).filter((part) => !parts.includes(part)))
      context.addIssue({
        code: 'custom',
        path: ['standIns', key],
        message: `expected one of ${parts.join(', ')}`,
      });
  });

/** `home`: the directory of the file, where the commands run. */
export type Config = z.infer<typeof Config> & { readonly home: string };

/** Throws InputError with all problems. */
export function loadConfig(file: string): Config {
  let data: unknown;
  try {
    data = parse(readFileSync(file, 'utf8'));
  } catch (error) {
    throw new InputError(`cannot read ${file}: ${messageOf(error)}`, { cause: error });
  }
  const parsed = Config.safeParse(data);
  if (!parsed.success) throw new InputError(`${file} is invalid:\n${z.prettifyError(parsed.error)}`);
  const home = dirname(resolve(file));
  const { passwordFile, backupServerPasswordFile: serverFile } = parsed.data;
  return {
    ...parsed.data,
    home,
    passwordFile: resolve(home, passwordFile),
    backupServerPasswordFile: serverFile === undefined ? undefined : resolve(home, serverFile),
  };
}
