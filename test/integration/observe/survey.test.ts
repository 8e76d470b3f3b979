/** Tests what `init` finds out about a cluster that is not in an inventory yet. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { surveyCluster, type SurveyDeps } from '../../../lib/features/setup/observe/survey.ts';
import { detailOf, guestOf, probeOf } from '../../support/decide/parts.ts';
import { ActEnvironment } from '../act/environment.ts';

/** `listed` and `reported`: the status of guest 101 in the cluster's list, and on its node. */
function survey(
  t: TestContext,
  listed = 'running',
  reported: string | null = listed,
): ReturnType<typeof surveyCluster> {
  const bench = new ActEnvironment(t);
  const { api } = bench;
  const deps: SurveyDeps = {
    api: {
      ...api,
      inspect: { ...api.inspect, qdevice: () => Promise.resolve(null) },
      resources: async (options) => ({
        ...(await api.resources(options)),
        guests: [{ ...guestOf('pve1', 101), status: listed }, guestOf('pve1', 102)],
      }),
      guestDetail: (node, vmid) => Promise.resolve(detailOf(node, vmid, { status: reported })),
      survey: {
        ...api.survey,
        config: (node, { vmid }) =>
          Promise.resolve({
            facts: { ...detailOf(node, vmid), bridges: ['vmbr0'], storages: [] },
            networks: [
              { addresses: [`10.0.0.${vmid}`], gateways: ['10.0.0.1', '10.0.0.102'], dynamic: false },
            ],
          }),
        storageServers: () =>
          Promise.resolve([
            { storage: 'nas', type: 'nfs', server: '10.0.0.101' },
            { storage: 'nas', type: 'nfs', server: '10.0.0.9' },
          ]),
      },
    },
    runtime: { clock: bench.clock, probe: (spec) => Promise.resolve(probeOf('ok', spec.label)) },
    signal: new AbortController().signal,
    ports: null,
    progress: () => undefined,
  };
  return bench.run(surveyCluster({ cluster: 'home', quorate: true, nodes: [] }, deps));
}

for (const reported of ['running', 'stopped', null])
  test(`asks the node about a guest of unknown status, which it reports as ${reported}`, async (t) => {
    const [guest] = (await survey(t, 'unknown', reported)).guests;
    assert.deepEqual([guest?.running, guest?.problem !== null], [reported === 'running', reported === null]);
  });

test('does not propose a guest as a canary', async (t) => {
  const { canaries } = await survey(t);
  assert.deepEqual(
    canaries.map(({ canary }) => canary),
    ['ping:10.0.0.1', 'tcp:10.0.0.9:2049'],
  );
});
