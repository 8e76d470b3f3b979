import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gatewayIn, macIn, nameServersIn, readRoute } from '../../../lib/system/routes.ts';
import { systemClock } from '../../../lib/util/clock.ts';

const ROUTES = `Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT
wlan0\t00000000\tFD00000A\t0003\t0\t0\t600\t00000000\t0\t0\t0
eth0\t00000000\tFE00000A\t0003\t0\t0\t100\t00000000\t0\t0\t0
eth0\t0000000A\t00000000\t0001\t0\t0\t100\t00FFFFFF\t0\t0\t0
eth0\t0005A8C0\t0200000A\t0003\t0\t0\t100\t00FFFFFF\t0\t0\t0
`;

test('the most specific route with the lowest metric names the gateway', () => {
  assert.equal(gatewayIn(ROUTES, '203.0.113.200'), '10.0.0.254');
  assert.equal(gatewayIn(ROUTES, '192.168.5.200'), '10.0.0.2');
  assert.equal(gatewayIn(ROUTES, '10.0.0.8'), null);
  assert.equal(gatewayIn(ROUTES, '2001:db8::1'), null);
  assert.equal(gatewayIn('', '203.0.113.200'), null);
});

test('only a complete neighbor entry has a MAC address', () => {
  const table = `IP address       HW type     Flags       HW address            Mask     Device
10.0.0.254       0x1         0x2         bc:24:11:00:00:ca     *        eth0
10.0.0.25        0x1         0x0         00:00:00:00:00:00     *        eth0
`;
  assert.equal(macIn(table, '10.0.0.254'), 'BC:24:11:00:00:CA');
  assert.equal(macIn(table, '10.0.0.25'), null);
});

test('the stub of systemd-resolved is replaced by its upstream servers', () => {
  const upstream = '# nameserver 10.0.0.9\nnameserver 10.0.0.53\nnameserver 10.0.0.1\nsearch lan\n';
  assert.deepEqual(nameServersIn(upstream), ['10.0.0.53', '10.0.0.1']);
  assert.deepEqual(nameServersIn('nameserver 127.0.0.53\n', upstream), ['10.0.0.53', '10.0.0.1']);
  assert.deepEqual(nameServersIn('nameserver 127.0.0.53\n'), []);
});

test('a name that does not resolve has no route', async () => {
  const { address, mac, gateway } = await readRoute('nas.invalid', systemClock);
  assert.deepEqual({ address, mac, gateway }, { address: null, mac: null, gateway: null });
});
