/** Where a failover is refused, removes each field of the lab's replies in turn. No missing field may lift the refusal. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as z from 'zod';
import type { WorldSpec } from '../../../lib/lab/spec.ts';
import type { FailoverRequest } from '../../../lib/model/decision.ts';
import { fieldsOf, isMeaningfulOmission, varied } from '../contract/variations.ts';
import { ActEnvironment, SPEC } from './environment.ts';

interface Refusal {
  readonly mode: FailoverRequest['mode'];
  readonly lab?: Partial<WorldSpec>;
  readonly prepare?: (bench: ActEnvironment) => unknown;
}

const kill = (bench: ActEnvironment): void => bench.pve.kill('pve1');
const nas = (type: string) =>
  SPEC.storages.map((storage) => (storage.id === 'nas' ? { ...storage, type } : storage));
const backup = { vmid: 101, storage: 'nas', ageSeconds: 3600 };

const REFUSALS: Readonly<Record<string, Refusal>> = {
  'the node is online, and only its API hangs': {
    mode: 'by-hand',
    prepare: (bench) => bench.pve.hang('pve1'),
  },
  'there is no quorum': {
    mode: 'by-hand',
    prepare: (bench) => ['pve1', 'pve3'].forEach((node) => bench.pve.kill(node)),
  },
  'the backup is too old': {
    mode: 'by-hand',
    lab: { backups: [{ ...backup, ageSeconds: 200_000 }] },
    prepare: kill,
  },
  'the backup failed its verification': {
    mode: 'by-hand',
    lab: { storages: nas('pbs'), backups: [{ ...backup, verification: 'failed' }] },
    prepare: kill,
  },
  'HA manages the guest': {
    mode: 'planned',
    prepare: (bench) => bench.run(bench.pve.admin('POST', '/cluster/ha/resources', { sid: 'ct:101' })),
  },
  'the other nodes lack memory': {
    mode: 'planned',
    lab: { nodes: SPEC.nodes.map((node) => (node.name === 'pve1' ? node : { ...node, memoryMiB: 300 })) },
  },
  'the other nodes’ storage is full': {
    mode: 'planned',
    prepare: (bench) => ['pve2', 'pve3'].forEach((node) => bench.pve.fill('local', node)),
  },
};

/** Metrics and bookkeeping fields that the client does not read. Testing them would only take time. */
const UNREAD =
  /^(?:id|cpu|maxcpu|cpus|net(?:in|out)|level|nodeid|pid|pstart|digest|swap|maxswap|format|method6?|families|priority|pressure\w+)$/;

const Body = z.looseObject({ data: z.unknown() });

for (const [why, { mode, lab, prepare }] of Object.entries(REFUSALS))
  test(`no missing field permits a failover while ${why}`, async (t) => {
    const bench = new ActEnvironment(t, { failover: { proof: 'offline-accepted' } }, undefined, lab);
    await bench.look();
    await prepare?.(bench);
    if (mode === 'by-hand') await bench.fail();

    // The fields as `PATH KEY`. The one that is removed is removed from every row, in the reply of every node.
    const seen = new Set<string>();
    let removed = '';
    const handle = bench.pve.handle.bind(bench.pve);
    bench.pve.handle = async (node, request) => {
      const response = await handle(node, request);
      if (request.method !== 'GET' || response.status !== 200) return response;
      const path = request.path.replaceAll(/^\/api2\/json|\?.*/g, '').replace(/pve\d/, 'NODE');
      const body = Body.parse(JSON.parse(response.body));
      for (const field of fieldsOf(body.data)) {
        const key = String(field.at(-1));
        if (!isMeaningfulOmission(path, field) && !UNREAD.test(key)) seen.add(`${path} ${key}`);
        if (removed === `${path} ${key}`) body.data = varied(body.data, field, 'missing');
      }
      return { ...response, body: JSON.stringify(body) };
    };
    const isPermitted = async (): Promise<boolean> => (await bench.decide({ mode })).action !== null;

    assert.equal(await isPermitted(), false);
    assert.ok(seen.size > 4);
    const permitting: string[] = [];
    for (const field of seen) {
      removed = field;
      if (await isPermitted()) permitting.push(field);
    }
    assert.deepEqual(permitting, []);
  });
