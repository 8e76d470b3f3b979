import assert from 'node:assert/strict';
import { test } from 'node:test';
import { movedEndpoints } from '../../../../lib/decide/nodes/moved-endpoints.ts';
import { apiUrlAt } from '../../../../lib/util/url.ts';
import { world } from '../../../support/decide/world.ts';

/** pve4 is not in the inventory, and pve5 has been offline since this node booted. */
const NODES = [...[2, 3, 4].map((n) => ({ name: `pve${n}`, ip: `10.0.0.${n}` })), { name: 'pve5' }];

interface Row {
  readonly hosts: readonly string[];
  readonly added: readonly string[];
  /** The cluster's own name, if it differs from the inventory's. */
  readonly name?: string;
  /** The endpoint of a second cluster in the inventory. */
  readonly other?: string;
}

const TABLE: Readonly<Record<string, Row>> = {
  'nothing has changed': { hosts: ['10.0.0.2', '10.0.0.3'], added: [] },
  'one node has moved': { hosts: ['10.0.0.2', '10.0.0.33'], added: ['10.0.0.3'], name: 'renamed' },
  'all nodes have moved': { hosts: ['10.1.0.2', '10.1.0.3'], added: ['10.0.0.2', '10.0.0.3'] },
  'the owner has left a node out': { hosts: ['10.0.0.2'], added: [] },
  'the endpoints are names': { hosts: ['pve2.example.org', 'proxy.example.org'], added: [] },
  'the endpoint is a loopback address': { hosts: ['127.0.0.1'], added: [] },
  'this host is in another cluster': { hosts: ['10.1.0.2'], added: [], name: 'attic' },
  'only another cluster has an address of these nodes': { hosts: ['10.1.0.2'], added: [], other: '10.0.0.2' },
  'both clusters have one': { hosts: ['10.0.0.2', '10.0.0.33'], added: [], other: '10.0.0.4' },
};

for (const [what, { hosts, added, name = 'home', other }] of Object.entries(TABLE))
  test(`the added endpoints if ${what}`, () => {
    const { inventory } = world();
    const home = { ...(inventory.clusters['home'] ?? assert.fail()), endpoints: hosts.map(apiUrlAt) };
    const attic = { ...home, name: 'attic', endpoints: [apiUrlAt(other ?? '10.9.0.1')] };
    assert.deepEqual(
      movedEndpoints({ ...inventory, clusters: { home, attic } }, home, { name, nodes: NODES }),
      added.map(apiUrlAt),
    );
  });
