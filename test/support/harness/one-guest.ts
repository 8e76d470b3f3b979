/** A home with the guest `web` (101) on pve1, for tables of stories. */

import type * as z from 'zod';
import type { GuestKind } from '../../../lib/model/cluster/guest-kind.ts';
import { withBlocks } from './inventory.ts';
import { Stage } from './stage.ts';
import { playOn, type Step } from './steps.ts';
import { WorldFile } from './world.ts';

export interface Home {
  readonly kind?: GuestKind;
  /** Lines of web's config. */
  readonly config?: Readonly<Record<string, string>>;
  /** The storage of its root disk. */
  readonly storage?: string;
  readonly restoreStorage?: string;
  /** Its raw `lxc.*` lines. */
  readonly raw?: readonly string[];
  /** How long web takes to shut down. */
  readonly shutdownSeconds?: number;
  readonly world?: z.input<typeof WorldFile>;
  /** The value of `api`. Default: the nodes' addresses. */
  readonly api?: string;
  /** Further keys of web's entry, including its checks. */
  readonly entry?: string;
  /** Keys of `defaults.failover`. */
  readonly failover?: string;
  /** The `server` of the mail target, and its further keys. */
  readonly mailServer?: string;
  /** Lines at the end of the inventory, which follow web's entry. */
  readonly more?: string;
}

export type StoryStep = Step;

export const KINDS: readonly GuestKind[] = ['lxc', 'qemu'];
/** Without these, an operator confirms each failover. */
export const AUTOMATIC = { failover: 'auto: true', more: 'nodes: $plugs' } as const;

export function playHome(home: Home, steps: readonly StoryStep[]): Promise<void> {
  const { kind = 'lxc', config = {}, world = {}, failover = 'auto: false', more = '' } = home;
  const { entry = "checks: [http: 'http://10.0.0.101/']" } = home;
  const { mailServer = "'smtp://10.0.0.25:25', plaintext: true" } = home;
  const web = { vmid: 101, name: 'web', node: 'pve1', serves: ['http 10.0.0.101:80'], config };
  const list = kind === 'lxc' ? 'containers' : 'vms';
  const file = WorldFile.parse({
    backups: [{ vmid: 101, age: '4h' }],
    ...world,
    [list]: [
      { ...web, storage: home.storage, raw: home.raw, shutdownSeconds: home.shutdownSeconds },
      ...(world[list] ?? []),
    ],
  });
  const isPair = file.nodes.length === 2;
  const inventory = withBlocks(`cluster: home
api: ${home.api ?? `$${isPair ? 'two' : 'three'}-nodes`}
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
notify:
  to: [email: { server: ${mailServer}, from: proxwarden@example.org, to: me@example.org }]
defaults:
  backup: { storage: nas }
  failover: { restoreStorage: ${home.restoreStorage ?? 'local'}, ${failover} }
containers:
  web: { vmid: 101, nodes: [pve2${isPair ? '' : ', pve3'}], ${entry} }
${more}
${/^nodes:/m.test(more) ? '' : 'nodes: { pve1: { fence: [manual] }, pve2: { fence: [manual] } }'}
`);
  return playSteps(new Stage(file, { inventory }), steps);
}

/** Plays the steps, and checks the invariants after each. */
export function playSteps(stage: Stage, steps: readonly StoryStep[]): Promise<void> {
  return playOn(stage, async (step) => {
    for (const next of steps) {
      await (typeof next === 'string' ? step(next) : next(stage));
      stage.check();
    }
  });
}
