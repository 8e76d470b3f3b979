/** Tests a service whose own page responds while its check of something else fails. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { externalFailure } from '../../../../lib/decide/health/external-failure.ts';
import { changedAddress } from '../../../../lib/decide/health/futile-move.ts';
import type { ProbeResult } from '../../../../lib/model/cluster/observation.ts';
import type { Inventory } from '../../../../lib/model/inventory/inventory.ts';
import type { ProbeSpec } from '../../../../lib/model/inventory/probe.ts';
import { emptyGuestState } from '../../../../lib/model/state/empty-state.ts';
import type { State } from '../../../../lib/model/state/state.ts';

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

const dns = (name: string): ProbeSpec => ({
  ...common,
  kind: 'dns',
  label: name,
  server: '10.0.0.101',
  port: 53,
  name,
  type: 'A',
});

/** The checks in `bad` get no response, unless `failure` says otherwise. */
function results(
  checks: readonly ProbeSpec[],
  bad: readonly string[],
  failure: Partial<ProbeResult> = {},
): ProbeResult[] {
  return checks.map(({ label }) => {
    const ok = !bad.includes(label);
    return { probe: label, ok, answered: ok, reason: '', latencyMs: 1, attempts: 1, ...(ok ? {} : failure) };
  });
}

/** Returns the trouble that is found elsewhere when the checks in `bad` fail. The container's address is 10.0.0.101, or not known. */
function found(
  checks: readonly ProbeSpec[],
  bad: readonly string[],
  ips = ['10.0.0.101'],
  failure: Partial<ProbeResult> = {},
): string | null {
  const identity = { cluster: 'home', vmid: 101, macs: [], ips, onboot: true, memMax: null, readAt: 0 };
  const state: Pick<State, 'containers'> = { containers: { web: { ...emptyGuestState(), identity } } };
  const inventory: Pick<Inventory, 'clusters' | 'guests'> = { clusters: {}, guests: {} };
  return (
    externalFailure({ name: 'web', checks }, results(checks, bad, failure), { inventory, state })?.probe ??
    null
  );
}

test('a failed check of another machine, another page or a program points elsewhere', () => {
  const nas = tcp('nas', '10.0.0.20', 2049);
  const health = page('health', 'http://10.0.0.101/health');
  const plugin: ProbeSpec = { ...common, kind: 'exec', label: 'plugin', path: '/x', args: [] };
  for (const other of [nas, health, plugin]) assert.equal(found([OWN, other], [other.label]), other.label);
});

test('the guest itself is at fault if its page or another of its services does not respond', () => {
  const nas = tcp('nas', '10.0.0.20', 2049);
  const mail = tcp('mail', '10.0.0.101', 25);
  assert.equal(found([OWN, nas], ['own']), null);
  assert.equal(found([OWN, nas], ['own', 'nas']), null);
  assert.equal(found([OWN, mail], ['mail']), null);
  assert.equal(found([OWN, mail, nas], ['mail', 'nas']), null);
  assert.equal(found([mail, nas], ['nas']), null);
});

test('the fault cannot be located if the guest’s own address is unknown', () => {
  assert.equal(found([OWN, tcp('nas', '10.0.0.20', 2049)], ['nas'], []), null);
});

test('a DNS server that responds, but not for an internet name, depends on its upstream', () => {
  const outside = dns('example.org');
  for (const own of [OWN, tcp('port', '10.0.0.101', 53), dns('nas.lan')])
    assert.equal(found([own, outside], ['example.org']), 'example.org');
  assert.equal(found([outside], ['example.org'], [], { answered: true, said: 'failure' }), 'example.org');
});

test('a DNS server that refuses connections, is silent altogether or fails for a local name has failed itself', () => {
  const outside = dns('example.org');
  assert.equal(found([OWN, outside], ['example.org'], [], { answered: true }), null);
  assert.equal(found([OWN, outside], ['own', 'example.org']), null);
  assert.equal(found([outside], ['example.org']), null);
  assert.equal(found([OWN, dns('nas.lan')], ['nas.lan']), null);
});

test('a guest has a new address only if no check reaches it and it reports another one in the same subnet', () => {
  const cause = (
    checks: ProbeSpec[],
    reported: string[],
    failure: Partial<ProbeResult> = {},
  ): string | undefined =>
    changedAddress({ name: 'web', checks }, results(checks, ['own'], failure), reported)?.cause;
  assert.equal(cause([OWN], ['10.0.0.77']), 'address');
  assert.equal(cause([OWN], ['10.0.0.77'], { answered: true }), 'address');
  assert.equal(cause([page('own', 'http://web.lan/')], ['10.0.0.77'], { address: '10.0.0.101' }), 'address');
  for (const reported of [[], ['10.0.0.77', '10.0.0.101'], ['192.168.1.77'], ['fd00::77']])
    assert.equal(cause([OWN], reported), undefined);
  assert.equal(cause([OWN], ['10.0.0.77'], { answered: true, said: 'failure' }), undefined);
  assert.equal(cause([OWN, tcp('ssh', '10.0.0.77', 22)], ['10.0.0.77']), undefined);
});
