/** Random worlds of two stand-alone nodes, whose containers and virtual machines have equal vmids. */

import * as fc from 'fast-check';
import { stringify } from 'yaml';
import { WorldFile } from '../../support/harness/world.ts';
import { NAMES, type RandomWorld } from './worlds.ts';

interface Draw {
  /** For each guest, whether it is a virtual machine. The guests alternate between the nodes. */
  readonly isVm: readonly boolean[];
  readonly standby: boolean;
  readonly threshold: number;
  readonly restart: 0 | 1;
  /** Each node serves a backup storage for the other, and `backup.storage` lists both. */
  readonly crossBackups: boolean;
  /** In a mutual pair: each node has a plug too. */
  readonly hasPlugs?: boolean;
  /** In a mutual pair: the last guest keeps `onboot=1`. */
  readonly hasEagerGuest?: boolean;
}

/** The nodes differ in all that the inventory names per node. Each calls its own backup storage `nas`, unless it `serves` one. */
const SITES = [
  { cluster: 'attic', node: 'pve1', storage: 'local', serves: 'nas', endpoint: 'https://10.0.0.11:8006' },
  {
    cluster: 'cellar',
    node: 'pve2',
    storage: 'tank',
    serves: 'nas-other',
    endpoint: 'https://10.0.1.11:8006',
  },
] as const;
type Site = (typeof SITES)[number];

const draws: fc.Arbitrary<Draw> = fc.record({
  isVm: fc.array(fc.constantFrom(true, true, false), { minLength: 2, maxLength: NAMES.length }),
  standby: fc.boolean(),
  threshold: fc.integer({ min: 1, max: 3 }),
  restart: fc.constantFrom<0 | 1>(1, 0),
  crossBackups: fc.boolean(),
});

/** Only an operator proves that a node is off, and the inventory accepts no risk, so two copies never run. */
export const standaloneWorld: fc.Arbitrary<RandomWorld> = draws.map((drawn) => build(drawn, 'manual'));

/** The nodes have rehearsed plugs and fence each other. `onboot` is on. */
export const pairWorld: fc.Arbitrary<RandomWorld> = draws.map((drawn) => build(drawn, 'automatic'));

/** ProxWarden runs on both nodes, which keep each other's backups. */
export const mutualWorld: fc.Arbitrary<RandomWorld> = fc
  .record({ drawn: draws, hasPlugs: fc.boolean(), hasEagerGuest: fc.boolean() })
  .map(({ drawn, ...rest }) => mutualWorldOf({ ...drawn, ...rest }));

export function mutualWorldOf(drawn: Omit<Draw, 'standby' | 'crossBackups'>): RandomWorld {
  return build({ ...drawn, standby: false, crossBackups: true }, 'mutual');
}

function plugOf(node: string): unknown {
  const url = `http://10.0.0.8/plug/${node}/relay`;
  return {
    http: { off: `${url}?turn=off`, on: `${url}?turn=on`, status: { url, field: 'ison', off: false } },
  };
}

function build(drawn: Draw, mode: 'manual' | 'automatic' | 'mutual'): RandomWorld {
  const [isPair, isMutual] = [mode === 'automatic', mode === 'mutual'];
  const [attic, cellar] = SITES;
  const guests = drawn.isVm.map((isVm, index) => ({
    vmid: 101 + Math.floor(index / 2),
    name: NAMES[index] ?? 'more',
    node: (index % 2 === 0 ? attic : cellar).node,
    host: `10.0.0.${101 + index}`,
    isVm,
  }));
  const eager = drawn.hasEagerGuest === true ? guests.slice(-1).map(({ name }) => name) : [];
  const guestsOn = (site: Site): typeof guests => guests.filter(({ node }) => node === site.node);
  const worldOf = (site: Site, other: Site): Record<string, unknown> => {
    const ofKind = (wantsVm: boolean): Record<string, unknown>[] =>
      guestsOn(site)
        .filter(({ isVm }) => isVm === wantsVm)
        .map(({ vmid, name, node, host }) => ({
          vmid,
          name,
          node,
          storage: site.storage,
          onboot: isPair || eager.includes(name),
          serves: [`http ${host}:80`],
        }));
    return {
      cluster: null,
      nodes: [{ name: site.node, onbootDelay: isPair ? 120 : 0 }],
      ...(isPair ? { rights: ['Sys.Audit', 'Sys.AccessNetwork'] } : {}),
      storages: [
        { id: site.storage, content: ['rootdir', 'images'] },
        ...(drawn.crossBackups
          ? SITES.map(({ node, endpoint, serves }) => ({
              id: serves,
              type: 'pbs',
              content: ['backup'],
              export: node,
              server: new URL(endpoint).hostname,
            }))
          : [
              { id: 'nas', content: ['backup'], shared: true, export: site.cluster },
              { id: 'nas-other', content: ['backup'], shared: true, export: other.cluster },
            ]),
      ],
      containers: ofKind(false),
      vms: ofKind(true).map((vm) => ({ ...vm, agent: true, bootSeconds: 20 })),
      backups: guestsOn(site).map(({ vmid }) => ({
        vmid,
        age: '4h',
        storage: drawn.crossBackups ? other.serves : 'nas',
      })),
      drills: true,
    };
  };
  const inventoryOf = (site: Site, other: Site): string =>
    stringify({
      cluster: site.cluster,
      api: { endpoints: [site.endpoint], token: 'env:PROXWARDEN_TOKEN' },
      canaries: ['tcp:10.0.0.1:53', 'tcp:10.0.0.9:8007'],
      nodes: {
        [site.node]: {
          fence: [
            ...(isPair || drawn.hasPlugs === true ? [plugOf(site.node)] : []),
            ...(isPair ? [] : ['manual']),
          ],
        },
      },
      // Only a root shell removes the lock of an interrupted backup.
      ...(isPair ? { shell: { ssh: { user: 'root' } } } : {}),
      ...(isPair && site === attic
        ? {
            pair: {
              nodes: [site.cluster, other.cluster],
              acceptRisk: 'unseen-power-on',
              plugsRestoreLastState: true,
            },
          }
        : {}),
      ...(isMutual && site === attic ? { pair: { nodes: [site.cluster, other.cluster], mutual: true } } : {}),
      ...(site === attic ? { limits: { failoversPerRun: 3 } } : {}),
      defaults: {
        failureThreshold: drawn.threshold,
        nodes: [`${other.cluster}/${other.node}`, site.node],
        ...(drawn.standby ? { standby: { node: `${other.cluster}/${other.node}` } } : {}),
        backup: drawn.crossBackups
          ? { storage: SITES.map(({ serves }) => serves) }
          : { storage: 'nas', storageIn: { [other.cluster]: 'nas-other' } },
        failover: {
          auto: true,
          autostart: isPair ? 'pve' : 'proxwarden',
          restoreStorage: site.storage,
          restoreStorageIn: { [other.cluster]: other.storage },
          restart: drawn.restart,
          cooldown: '10m',
        },
      },
      guests: Object.fromEntries(
        guestsOn(site).map(({ vmid, name, host }) => [
          name,
          {
            vmid,
            checks: [{ http: `http://${host}/` }],
            ...(eager.includes(name) ? { failover: { autostart: 'pve', returnRisk: 'accepted' } } : {}),
          },
        ]),
      ),
    });
  return {
    world: WorldFile.parse({
      ...worldOf(attic, cellar),
      onNodes: isMutual,
      others: { cellar: worldOf(cellar, attic) },
    }),
    inventory: `${inventoryOf(attic, cellar)}---\n${inventoryOf(cellar, attic)}`,
    nodes: SITES.map(({ node }) => node),
    containers: guests,
    prepared: [
      ...(isMutual ? SITES.map(({ node }) => `boot hold of ${node} installed`) : []),
      ...(isMutual ? ['cron on pve1 pve2', 'join'] : []),
      ...(drawn.standby ? ['wait 1m'] : []),
      ...(isPair ? SITES : []).flatMap(({ node }) => [
        `run fence off ${node} --yes ${node}`,
        `plug ${node} on`,
        'wait 15m',
        'cron',
      ]),
    ],
    isPair,
    ...(isMutual ? { mutual: { eager } } : {}),
  };
}
