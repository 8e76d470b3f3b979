/** Traits of the guests that people run, and the result that each must have after `init`. */

import * as z from 'zod';
import { guestPath } from '../lib/pve/calls.ts';
import type { Stage } from './support/harness/stage.ts';

export interface Trait {
  readonly name: string;
  readonly kind?: 'container' | 'vm';
  /**
   * `runs`: whole, with the root shell alone. `share`: the same, and its bind mounts are network shares. `ask`: a
   * target may lack something that it can run without. `blocked`: it has data that is in no backup.
   */
  readonly right: 'runs' | 'share' | 'ask' | 'blocked';
  /** An empty value removes a line, and ID stands for the vmid. */
  readonly config?: Readonly<Record<string, string>>;
  readonly raw?: readonly string[];
}

export const TRAITS: readonly Trait[] = [
  { name: 'docker', right: 'runs', config: { features: 'nesting=1,keyctl=1' } },
  {
    name: 'tunnel',
    right: 'runs',
    raw: [
      'lxc.cgroup2.devices.allow: c 10:200 rwm',
      'lxc.mount.entry: /dev/net/tun dev/net/tun none bind,create=file',
    ],
  },
  { name: 'tun-device', right: 'runs', config: { dev0: '/dev/net/tun' } },
  { name: 'privileged', right: 'runs', config: { unprivileged: '' }, raw: ['lxc.cap.drop:'] },
  { name: 'idmap', right: 'runs', raw: ['lxc.idmap: u 0 200000 65536', 'lxc.idmap: g 0 200000 65536'] },
  {
    name: 'oci',
    right: 'runs',
    config: { entrypoint: '/app' },
    raw: ['lxc.init.cwd: /srv', 'lxc.init.uid: 33'],
  },
  { name: 'nas-mount', right: 'share', config: { mp0: '/mnt/music,mp=/music' } },
  { name: 'nas-raw', right: 'share', raw: ['lxc.mount.entry: /mnt/scans scans none bind,create=dir'] },
  { name: 'gpu', right: 'ask', config: { dev0: '/dev/dri/renderD128,gid=104' } },
  {
    name: 'serial',
    right: 'ask',
    raw: ['lxc.mount.entry: /dev/ttyACM0 dev/ttyACM0 none bind,optional,create=file'],
  },
  { name: 'hooked', right: 'ask', config: { hookscript: 'local:snippets/up.sh' } },
  { name: 'local-data', right: 'blocked', config: { mp0: '/tank/films,mp=/films' } },
  { name: 'installer', kind: 'vm', right: 'runs', config: { ide2: 'local:iso/debian.iso,media=cdrom' } },
  { name: 'zigbee', kind: 'vm', right: 'ask', config: { usb0: 'host=10c4:ea60' } },
  { name: 'many-cores', kind: 'vm', right: 'ask', config: { cores: '6', sockets: '2' } },
  {
    name: 'cloud',
    kind: 'vm',
    right: 'ask',
    config: { ide0: 'local-lvm:vm-ID-cloudinit,media=cdrom', cicustom: 'vendor=local:snippets/agent.yaml' },
  },
  {
    name: 'scratch',
    kind: 'vm',
    right: 'blocked',
    config: { scsi1: 'local-lvm:vm-ID-disk-7,backup=0,size=1G' },
  },
];

export function configOf({ config = {} }: Pick<Trait, 'config'>, vmid: number): Record<string, string> {
  return Object.fromEntries(
    Object.entries(config).map(([key, value]) => [key, value.replace(/\bID\b/g, String(vmid))]),
  );
}

/** The part of a node's spec with the shares of these guests. A small node has none of their devices and files. */
export function equipmentFor(traits: readonly Trait[], isSmall: boolean) {
  const pathsOf = ({ config = {}, raw = [] }: Trait): string[] =>
    [...Object.values(config), ...raw.map((line) => line.replace(/^\S+ /, ''))].flatMap(
      (value) => /^\/[^, ]+|local:[^,]+/.exec(value) ?? [],
    );
  const shared = traits.filter(({ right }) => right === 'share').flatMap(pathsOf);
  return {
    cpus: isSmall ? 4 : 16,
    paths: isSmall ? [] : traits.flatMap(pathsOf),
    shares: Object.fromEntries(
      shared
        .filter((path) => /^\/(?!dev\/|mnt\/pve\/)/.test(path))
        .map((path) => [path, `10.0.0.9:/export${path}`]),
    ),
  };
}

const ConfigReply = z.object({ data: z.looseObject({ lxc: z.array(z.array(z.string())).optional() }) });

/** The lines of a running guest that a restore should not change; undefined: it does not run. */
export async function settingsOf(stage: Stage, name: string): Promise<string[] | undefined> {
  const running = stage.labs.running().find(({ hostname }) => hostname === name);
  const copy = stage.labs
    .containers()
    .find(({ node, vmid }) => node === running?.node && vmid === running.vmid);
  if (copy === undefined) return undefined;
  const reply = await stage.run(
    stage.labs.of(copy.node).admin('GET', `${guestPath(copy.node, copy)}/config`, []),
  );
  const { lxc = [], ...config } = ConfigReply.parse(JSON.parse(reply)).data;
  return [...Object.entries(config), ...lxc]
    .map(
      ([key, value]) =>
        `${key}: ${String(value)
          .replace(/(\d+\/)?vm-\d+-(disk-\d+|cloudinit)(\.\w+)?/, 'VOLUME')
          .split(',')
          .toSorted()
          .join()}`,
    )
    .filter((line) => !/^((digest|description|tags|onboot|vmgenid|meta):|unprivileged: 0)/.test(line))
    .toSorted();
}
