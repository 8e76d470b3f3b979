/** The config file of `npm run test:real`. It describes one cluster. */
import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { parse } from 'yaml';
import * as z from 'zod';
import { InputError, messageOf } from '../../lib/util/errors.ts';
import { TOPOLOGIES } from './driver.ts';

export const USAGE = `usage: npm run test:real -- CONFIG [WORD…] [--keep]

Installs the packed tarball and runs the sequences of test/real/sequences
against a throwaway Proxmox VE cluster without guests. The suite cuts the power
of its nodes. This machine needs ssh and script, and must reach the nodes and
the guests.

  WORD    run the sequences whose label (NAME/TOPOLOGY/ACCESS) contains it
  --keep  stop at the first failure, and leave the cluster as it is

CONFIG is a YAML file:

  topology: three             # or two, two-qdevice, standalone (two nodes)
  nodes: { pve1: 10.0.0.11, pve2: 10.0.0.12, pve3: 10.0.0.13 }
  passwordFile: root-password # for the API and ssh; mode 0600
  storage:
    local: local-lvm          # for containers, on every node
    backup: nas               # shared, for backups
    shared: nas               # optional: shared, for the benchmark's container
    servers: [10.0.0.9]       # the servers of all network storages
  template: nas:vztmpl/web.tar.zst # a container with a web server on port 80
  webRoot: /var/www/html      # the directory that it serves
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
    storage: z.strictObject({
      local: Word,
      backup: Word,
      shared: Word.optional(),
      servers: z.array(z.string()).default([]),
    }),
    template: z.string(),
    webRoot: z.string().startsWith('/'),
    diskGiB: z.number().positive().default(2),
    bridge: Word.default('vmbr0'),
    guestAddresses: z.array(z.cidrv4()).min(4),
    commands: z.strictObject({ on: Command, off: Command, disconnect: Command, connect: Command }),
  })
  .refine(({ topology, nodes }) => nodes.length === (topology === 'three' ? 3 : 2), {
    path: ['nodes'],
    error: 'the number of nodes does not match the topology',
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
  return { ...parsed.data, home, passwordFile: resolve(home, parsed.data.passwordFile) };
}
