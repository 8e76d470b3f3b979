/**
 * Varies the recorded replies of real nodes as Perl may, and reads them with the client. A variation may make a reply unusable
 * or a value unknown. It must never yield a fact that the true reply did not state, since only facts permit actions.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as z from 'zod';
import { dataResponse } from '../../../lib/lab/api/http.ts';
import { labDispatcher } from '../../../lib/lab/dispatcher.ts';
import { VirtualClock } from '../../../lib/lab/virtual-clock.ts';
import type { PveApi } from '../../../lib/pve/api.ts';
import { PveError } from '../../../lib/util/errors.ts';
import { groupBy } from '../../../lib/util/lists.ts';
import { fc } from '../../seeded.ts';
import { client, UPID } from '../../support/pve/harness.ts';
import { replies } from './recordings.ts';
import { fieldsOf, isMeaningfulOmission, varied, type FieldPath, type Variation } from './variations.ts';

const ENDPOINT = 'https://pve1.invalid:8006';
const GUEST = { type: 'lxc', node: 'pve1', vmid: 101 } as const;

/** Each read, and the facts that it yields. Where false or 0 stands for unknown and refuses, it is no fact. */
const READS: readonly (readonly [RegExp, (api: PveApi) => Promise<unknown>])[] = [
  [/^\/cluster\/status$/, (api) => api.survey.names()],
  [
    /^\/cluster\/resources$/,
    async (api) => {
      const { guests, ...rest } = await api.resources();
      // The guest's config decides whether it is a template.
      return { ...rest, guests: guests.map((guest) => ({ ...guest, template: guest.template || null })) };
    },
  ],
  [/^\/nodes$/, async (api) => Object.fromEntries(await api.survey.certificates())],
  [/\/netstat$/, (api) => api.netstat('pve1')],
  [/\/network$/, async (api) => (await api.nodeFacts('pve1')).bridges],
  [/\/lxc\/\d+\/config$/, (api) => api.survey.config('pve1', GUEST)],
  [/\/qemu\/\d+\/config$/, (api) => api.survey.config('pve1', { vmid: 201, type: 'qemu' })],
  [/\/\d+\/status\/current$/, (api) => api.inspect.statusOf(GUEST)],
  [/\/snapshot$/, (api) => api.inspect.snapshots('pve1', GUEST)],
  [/\/content$/, (api) => api.backups('pve1', 'nas')],
  [/\/tasks$/, (api) => api.tasks('pve1', { since: 0 })],
  [
    /\/tasks\/[^/]+\/status$/,
    async (api) => {
      const { running, exitstatus } = await api.taskStatus(UPID);
      return { running, exitstatus: exitstatus === 'unexpected status' ? null : exitstatus };
    },
  ],
  [/^\/cluster\/ha\/resources$/, (api) => api.haResources()],
  [/^\/cluster\/ha\/groups$/, (api) => api.haGroups()],
  [/^\/cluster\/ha\/rules$/, (api) => api.haRules()],
  [/^\/cluster\/ha\/status\/current$/, (api) => api.haIgnoresEntries()],
  [/\/manager_status$/, (api) => api.haMaintenance()],
  [
    /\/manager_status$/,
    async (api) => {
      const { masterAt, words } = await api.haLrms();
      return { masterAt, ...Object.fromEntries(words.map((word) => [word.node, word])) };
    },
  ],
  [/^\/access\/permissions$/, (api) => api.inspect.privileges()],
  [/^\/access\/users$/, async (api) => [...(await api.accounts.users())]],
  [/^\/access\/acl$/, (api) => api.accounts.acl()],
  [/^\/pools$/, (api) => api.accounts.pools()],
  [/^\/cluster\/backup$/, (api) => api.inspect.backupJobs()],
  [/^\/storage$/, (api) => api.inspect.storages()],
  [/^\/cluster\/replication$/, (api) => api.inspect.replicationJobs()],
  [/^\/nodes\/[^/]+\/replication$/, (api) => api.inspect.replicas('pve1')],
  [/^\/cluster\/options$/, (api) => api.inspect.tagAccess()],
  [/\/vzdump\/defaults$/, (api) => api.inspect.backupDefaults('pve1', 'nas')],
  [/^\/version$/, (api) => api.version()],
];

/** Null: the reply is unusable. */
type Result = { readonly facts: unknown; readonly skipped: number } | null;

async function read(path: RegExp, ask: (api: PveApi) => Promise<unknown>, data: unknown): Promise<Result> {
  const clock = new VirtualClock();
  const handle = (_: string, request: { readonly path: string }) =>
    Promise.resolve(dataResponse(path.test(request.path.replace(/^\/api2\/json|\?.*/g, '')) ? data : EMPTY));
  const dispatcher = () => Promise.resolve(labDispatcher({ handle }, clock, () => 'pve1'));
  const api = client([ENDPOINT], { clock, dispatcher });
  try {
    return { facts: await clock.run(ask(api)), skipped: api.skipped().length };
  } catch (error) {
    if (error instanceof PveError && error.status === 200) return null;
    throw error;
  } finally {
    await api.close();
  }
}

/** Whether `facts` states nothing but the `truth`. A list may lack only as many rows as were reported. */
function isImplied(facts: unknown, truth: unknown, skipped: number): boolean {
  if (facts === null || facts === undefined || facts === 'unknown' || facts === '') return true;
  if (Array.isArray(facts) && Array.isArray(truth))
    return (
      facts.length >= truth.length - skipped &&
      facts.every((row) => truth.some((other) => isImplied(row, other, 0)))
    );
  if (typeof facts !== 'object' || typeof truth !== 'object' || truth === null) return facts === truth;
  const known = new Map(Object.entries(truth));
  return Object.entries(facts).every(([key, value]) => isImplied(value, known.get(key), skipped));
}

const Body = z.object({ data: z.unknown() });
/** Jobs as 9.2.11 lists them; no recording has that list. */
const JOBS = [
  {
    id: 'aa',
    enabled: 1,
    schedule: '21:00',
    storage: 'nas',
    vmid: '101',
    node: 'pve1',
    'prune-backups': { 'keep-last': '2' },
  },
  {
    id: 'bb',
    enabled: 0,
    schedule: '21:00',
    storage: 'nas',
    all: 1,
    exclude: '101',
    mode: 'stop',
    'prune-backups': { 'keep-all': 1 },
  },
];
const recorded = [
  ...replies().filter(({ method, status }) => method === 'GET' && status === 200),
  { where: 'jobs', path: '/cluster/backup', body: { data: JOBS } },
];
/** The reply to the other calls that a read makes. */
const EMPTY = { children: [] };

for (const [pattern, ask] of READS)
  test(`no variation of ${pattern.source.replaceAll(/\\d\+|\[\^\/\]\+/g, 'ID').replaceAll(/[\\^$]/g, '')} yields a false fact`, async () => {
    const samples = recorded
      .filter(({ path }) => pattern.test(path))
      .flatMap(({ where, path, body }) => {
        const { data } = Body.parse(body);
        return fieldsOf(data).map((field) => ({ where, path, data, field }));
      });
    assert.ok(samples.length > 0, 'no such reply is recorded');
    // Every key is tried, however rare it is, each in a few recordings.
    for (const ofKey of groupBy(samples, ({ field }) => field.at(-1)).values())
      await fc.assert(
        fc.asyncProperty(fc.nat(ofKey.length - 1), async (index) => {
          const sample = ofKey[index];
          assert.ok(sample !== undefined);
          await check(pattern, ask, sample);
        }),
        { numRuns: Math.min(ofKey.length, 4), endOnFailure: true },
      );
  });

async function check(
  pattern: RegExp,
  ask: (api: PveApi) => Promise<unknown>,
  { where, path, data, field }: { where: string; path: string; data: unknown; field: FieldPath },
): Promise<void> {
  const readAs = (variation: Variation): Promise<Result> =>
    read(pattern, ask, varied(data, field, variation));
  const about = `${field.join('.')} in ${where}`;
  const truth = await read(pattern, ask, data);
  assert.ok(truth !== null && truth.skipped === 0, `${where} is not readable`);
  assert.deepEqual(await readAs('retyped'), truth, `a number and its text differ: ${about}`);
  const [nulled, missing] = [await readAs('null'), await readAs('missing')];
  // In a map by node or by path, null is an entry that can't be read, and not the lack of one.
  if (/^(?:pve\d|\/)/.test(String(field.at(-1))))
    assert.ok(
      nulled === null || isImplied(nulled.facts, truth.facts, 0),
      `a false fact from null as ${about}`,
    );
  else assert.deepEqual(nulled, missing, `null and a missing key differ: ${about}`);
  assert.ok(
    missing === null ||
      isMeaningfulOmission(path, field) ||
      isImplied(missing.facts, truth.facts, missing.skipped),
    `a false fact without ${about}: ${JSON.stringify(missing?.facts)}`,
  );
}
