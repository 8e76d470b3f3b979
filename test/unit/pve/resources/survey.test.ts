import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { Survey } from '../../../../lib/pve/resources/survey.ts';
import { client, json, serve } from '../../../support/pve/harness.ts';

const CT = { vmid: 101, macs: [] };

async function answering(t: TestContext, data: unknown): Promise<Survey> {
  const server = await serve((_, response) => json(response, data));
  t.after(() => server.close());
  const api = client([server.endpoint]);
  t.after(() => api.close());
  return api.survey;
}

test('reads addresses in the current and the older format, except loopback and link-local ones', async (t) => {
  const address = (ip: string) => ({ 'ip-address': ip, 'ip-address-type': 'inet', prefix: '24' });
  const lo = {
    name: 'lo',
    hwaddr: '00:00:00:00:00:00',
    inet: '127.0.0.1/8',
    'ip-addresses': [address('127.0.0.1')],
  };
  const now = await answering(t, [
    lo,
    {
      name: 'eth0',
      hwaddr: 'bc:24:11:00:00:01',
      inet: '10.0.0.5/24',
      'ip-addresses': [address('10.0.0.5'), address('10.0.0.6'), address('fe80::1'), address('fd00::5')],
    },
  ]);
  assert.deepEqual(await now.addresses('pve1', CT), ['10.0.0.5', '10.0.0.6', 'fd00::5']);
  const older = await answering(t, [
    { name: 'lo', hwaddr: '00:00:00:00:00:00', inet: '127.0.0.1/8' },
    { name: 'eth0', hwaddr: 'bc:24:11:00:00:01', inet: '10.0.0.5/24', inet6: 'fe80::2/64' },
  ]);
  assert.deepEqual(await older.addresses('pve1', CT), ['10.0.0.5']);
  assert.deepEqual(await (await answering(t, null)).addresses('pve1', CT), []);
});

test('a VM’s addresses are those of its own network cards, not of interfaces inside the guest', async (t) => {
  const one = (name: string, mac: string, ...ips: string[]) => ({
    name,
    'hardware-address': mac,
    'ip-addresses': ips.map((ip) => ({ 'ip-address': ip, 'ip-address-type': 'ipv4', prefix: 24 })),
  });
  const survey = await answering(t, {
    result: [
      one('lo', '00:00:00:00:00:00', '127.0.0.1'),
      one('docker0', '02:42:11:22:33:44', '172.17.0.1'),
      one('enp0s18', 'bc:24:11:00:02:01', '10.0.0.8', 'fe80::1'),
      { name: 'down' },
    ],
  });
  const guest = { vmid: 201, type: 'qemu', macs: ['BC:24:11:00:02:01'] } as const;
  assert.deepEqual(await survey.addresses('pve1', guest), ['10.0.0.8']);
});

test('a stand-alone node has no cluster name; a node without a certificate is not listed', async (t) => {
  const alone = await answering(t, [{ type: 'node', name: 'pve', online: 1, local: 1, ip: '10.0.0.11' }]);
  assert.deepEqual(await alone.names(), {
    cluster: null,
    quorate: true,
    nodes: [{ name: 'pve', ip: '10.0.0.11', online: true }],
  });
  const nodes = await answering(t, [{ node: 'pve1', ssl_fingerprint: 'ab:cd' }, { node: 'pve2' }]);
  assert.deepEqual([...(await nodes.certificates())], [['pve1', 'AB:CD']]);
});

test('reads static addresses, gateways and DHCP from a config', async (t) => {
  const survey = await answering(t, {
    hostname: 'dns',
    net0: 'name=eth0,bridge=vmbr0,gw=10.0.0.1,hwaddr=BC:24:11:00:00:01,ip=10.0.0.5/24,ip6=auto',
    net1: 'name=eth1,bridge=vmbr1,hwaddr=BC:24:11:00:00:02,ip=dhcp',
    net2: 'name=eth2,bridge=vmbr1,hwaddr=BC:24:11:00:00:03,ip=manual',
  });
  const { networks } = await survey.config('pve1', CT);
  assert.deepEqual(networks, [
    { addresses: ['10.0.0.5'], gateways: ['10.0.0.1'], dynamic: true },
    { addresses: [], gateways: [], dynamic: true },
    { addresses: [], gateways: [], dynamic: false },
  ]);
});
