/** Tests a service whose own page answers while its check of something else fails. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { externalFailure } from '../../lib/decide/external-failure.ts';
import type { Inventory } from '../../lib/model/inventory/inventory.ts';
import type { ProbeSpec } from '../../lib/model/inventory/probe.ts';
import { emptyGuestState, type State } from '../../lib/model/state/state.ts';

const common = { timeoutMs: 1000, attempts: 1 };
const page = (label: string, url: string): ProbeSpec => ({
  ...common,
  kind: 'http',
  label,
  url,
  method: 'GET',
  status: [[200, 299]],
  insecure: false,
});
const tcp = (label: string, host: string, port: number): ProbeSpec => ({
  ...common,
  kind: 'tcp',
  label,
  host,
  port,
});
const OWN = page('own', 'http://10.0.0.101/');

/** Returns the trouble that is found elsewhere when the checks in `bad` fail. The container's address is 10.0.0.101, or not known. */
function found(checks: readonly ProbeSpec[], bad: readonly string[], ips = ['10.0.0.101']): string | null {
  const identity = { cluster: 'home', vmid: 101, macs: [], ips, onboot: true, memMax: null, readAt: 0 };
  const state: Pick<State, 'containers'> = { containers: { web: { ...emptyGuestState(), identity } } };
  const inventory: Pick<Inventory, 'clusters' | 'guests'> = { clusters: {}, guests: {} };
  const probes = checks.map(({ label }) => {
    const ok = !bad.includes(label);
    return { probe: label, ok, answered: ok, reason: '', latencyMs: 1, attempts: 1 };
  });
  return externalFailure({ name: 'web', checks }, probes, { inventory, state })?.probe ?? null;
}

test('another machine, another page of the same server, and a program are something else', () => {
  const nas = tcp('nas', '10.0.0.20', 2049);
  const health = page('health', 'http://10.0.0.101/health');
  const plugin: ProbeSpec = { ...common, kind: 'exec', label: 'plugin', path: '/x', args: [] };
  for (const other of [nas, health, plugin]) assert.equal(found([OWN, other], [other.label]), other.label);
});

test('its own trouble: its page is silent, or another service of its own is', () => {
  const nas = tcp('nas', '10.0.0.20', 2049);
  const mail = tcp('mail', '10.0.0.101', 25);
  assert.equal(found([OWN, nas], ['own']), null);
  assert.equal(found([OWN, nas], ['own', 'nas']), null);
  assert.equal(found([OWN, mail], ['mail']), null);
  assert.equal(found([OWN, mail, nas], ['mail', 'nas']), null);
  assert.equal(found([mail, nas], ['nas']), null);
});

test('where its own address is not known, nobody can say whose trouble it is', () => {
  assert.equal(found([OWN, tcp('nas', '10.0.0.20', 2049)], ['nas'], []), null);
});
