/** The content types, vmid range and token policy of Proxmox VE 9.3. */

import { test } from 'node:test';
import { KINDS, playHome, type StoryStep } from '../../support/harness/one-guest.ts';

const version = '9.3.1';
const NAS = { id: 'nas', content: ['backup'], shared: true };
const THERE_AND_BACK = [
  'cron',
  'run failover web --planned',
  'expect running web on pve2',
  'run failback web',
  'expect said /replacing the older copy/',
];

for (const kind of KINDS) {
  const [own, other] = kind === 'lxc' ? (['ct-vol', 'vm-vol'] as const) : (['vm-vol', 'ct-vol'] as const);
  test(`a storage for ${own} takes such a guest`, () =>
    playHome({ kind, world: { version, storages: [{ id: 'local', content: [own] }, NAS] } }, THERE_AND_BACK));

  test(`a storage for ${other} and vm-state does not take a guest that needs ${own}`, () =>
    playHome({ kind, world: { version, storages: [{ id: 'local', content: [other, 'vm-state'] }, NAS] } }, [
      'run failover web --planned',
      'expect said /does not accept/',
      'expect no calls',
    ]));
}

test('an enforced vmid range is predicted, and no guest is stopped in vain', () =>
  playHome({ world: { version, policies: { 'next-id': { enforce: 1 } } } }, [
    'cron',
    'expect audit web stays-down',
    'run failover web --planned',
    'expect said /vmid 1000101.*next-id/',
    'expect no calls',
  ]));

for (const range of [{ upper: 200 }, { enforce: 1, unique: 1, lower: 500, upper: 5_000_000 }])
  test(`a guest moves and overwrites its original with next-id ${JSON.stringify(range)}`, () =>
    playHome({ world: { version, policies: { 'next-id': range } } }, THERE_AND_BACK));

/** Each token is listed with an expiry in one day. */
const expiresSoon: StoryStep = ({ labs, clock }) => {
  const serve = labs.serve.bind(labs);
  labs.serve = async (...call) => {
    const response = await serve(...call);
    const expire = Math.floor(clock.now() / 1000) + 86_400;
    return { ...response, body: response.body.replaceAll('"expire":0', `"expire":${expire}`) };
  };
};

for (const [policy, advice] of [
  [{}, 'token modify .* --expire 0'],
  [{ 'max-lifetime': 2_592_000 }, 'token modify .* --expire 17\\d{8}'],
  [{ 'require-expiry': 1, 'disallow-expiry-extension': 1 }, 'init --new-token'],
] as const)
  test(`the advice for an expiring token follows the policy ${JSON.stringify(policy)}`, () =>
    playHome({ world: { version, policies: { 'token-policy': policy } } }, [
      expiresSoon,
      'run doctor',
      `expect said /${advice}/`,
    ]));
