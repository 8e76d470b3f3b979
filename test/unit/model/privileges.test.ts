import assert from 'node:assert/strict';
import { test } from 'node:test';
import { heldAt } from '../../../lib/model/cluster/privileges.ts';
import { mappingPath } from '../../../lib/model/cluster/resource-mappings.ts';
import { runDoctor, type DoctorSetup } from '../../integration/doctor/run-doctor.ts';

/** Recorded responses: 14-misc-client-facts, "scoped ACLs: permissions". */
const SCOPED = {
  '/': { 'Sys.Audit': true },
  '/vms': { 'VM.Audit': true, 'VM.Backup': true },
  '/nodes': { 'Sys.Audit': true },
  '/storage': { 'Sys.Audit': true },
  '/storage/shared': { 'Datastore.Audit': true },
  '/sdn/zones/localnetwork': { 'SDN.Use': true },
};

test('a path has the privileges listed for it, or inherits those of the nearest parent', () => {
  const held = (privileges: Parameters<typeof heldAt>[0], path: string): string[] => [
    ...heldAt(privileges, path),
  ];
  assert.deepEqual(held(SCOPED, '/vms/101'), ['VM.Audit', 'VM.Backup']);
  assert.deepEqual(held(SCOPED, '/storage/shared'), ['Datastore.Audit']);
  assert.deepEqual(held(SCOPED, '/storage/other'), ['Sys.Audit']);
  assert.deepEqual(held(SCOPED, '/sdn/zones/localnetwork/vmbr0'), ['SDN.Use']);
  assert.deepEqual(held(SCOPED, '/nodes/pve1'), ['Sys.Audit']);
  // Without propagation, a privilege applies only to its own path.
  const narrow = { '/': { 'Sys.Audit': true, 'Sys.Console': false } };
  assert.deepEqual(held(narrow, '/'), ['Sys.Audit', 'Sys.Console']);
  assert.deepEqual(held(narrow, '/x'), ['Sys.Audit']);
  // A standard path that isn't listed has been emptied (NoAccess).
  assert.deepEqual(held({ '/': { 'VM.Audit': true } }, '/vms/101'), []);
  // A pool member is listed individually, but a copy's VMID is in no pool.
  const pooled = { '/vms/101': { 'VM.Audit': true } };
  assert.deepEqual([held(pooled, '/vms/101'), held(pooled, '/vms/1000101')], [['VM.Audit'], []]);
});

async function missing(
  rights: (setup: DoctorSetup) => Record<string, readonly string[]>,
): Promise<[string, string[]][]> {
  const { diagnosis } = await runDoctor((setup) => {
    setup.world = {
      ...setup.world,
      tokens: setup.world.tokens.map((token) => ({ ...token, privileges: rights(setup) })),
    };
  });
  return diagnosis.findings.filter((f) => f.id === 'privilege-missing').map((f) => [f.text, [...f.commands]]);
}

const ALL = ['VM.Audit', 'VM.Backup', 'VM.PowerMgmt', 'VM.Config.Options', 'VM.Allocate'];
const STORE = ['Datastore.Audit', 'Datastore.AllocateSpace'];
const FULL = {
  '/': ['Sys.Audit', 'Sys.Console'],
  '/vms': ALL,
  '/storage/nas': STORE,
  '/storage/local': STORE,
  '/sdn/zones/localnetwork': ['SDN.Use'],
};

test('reports exactly the missing privileges, with the command that grants them', async () => {
  assert.deepEqual(await missing(() => FULL), []);
  const { '/storage/nas': _, ...noNas } = FULL;
  assert.deepEqual(await missing(() => noNas), [
    [
      'storage nas may not exist (the token sees local); if it does, the token lacks Datastore.Audit and Datastore.AllocateSpace on /storage/nas, needed to list, create and read backups',
      ['proxwarden init --rights'],
    ],
  ]);
  assert.deepEqual(await missing(() => ({ ...FULL, '/': ['Sys.Audit'] })), [
    [
      'the token lacks Sys.Console on /, needed to keep originals stopped when a failed node recovers',
      ['proxwarden init --rights'],
    ],
  ]);
  // An entry for the original alone doesn't cover its copies.
  const [[text] = ['']] = await missing(() => ({ ...FULL, '/vms': ['VM.Audit'], '/vms/101': ALL }));
  assert.match(
    text,
    /^the token lacks VM.Backup, VM.PowerMgmt, VM.Config.Options and VM.Allocate on \/vms\/1000101,/,
  );
});

/** The first container also has a check by its guest agent. */
function withAgent(setup: DoctorSetup): typeof FULL {
  setup.files = Object.fromEntries(
    Object.entries(setup.files).map(([name, text]) => [
      name,
      text.replace("checks: [http: 'http://10.0.0.101/'", "checks: [agent: ping, http: 'http://10.0.0.101/'"),
    ]),
  );
  return FULL;
}

test('an agent check requires the guest agent privilege', async () => {
  assert.deepEqual(await missing(withAgent), [
    [
      'the token lacks VM.GuestAgent.Audit on /vms, needed to query the guest agent',
      ['proxwarden init --rights'],
    ],
  ]);
});

test('on 8.x an agent check requires VM.Monitor, which is granted manually and is not reported as excess', async () => {
  const onEight = (setup: DoctorSetup, more: readonly string[]): void => {
    const privileges = { ...withAgent(setup), '/vms': [...ALL, ...more] };
    const tokens = setup.world.tokens.map((token) => ({ ...token, privileges }));
    setup.world = { ...setup.world, pve: 8, tokens };
  };
  const rightsIn = async (more: readonly string[]): Promise<string[]> => {
    const { diagnosis } = await runDoctor((setup) => onEight(setup, more));
    return diagnosis.findings.flatMap(({ id, text, commands }) =>
      id.startsWith('privilege-') ? [text, ...commands] : [],
    );
  };
  assert.deepEqual(await rightsIn([]), [
    'the token lacks VM.Monitor on /vms, needed to query the guest agent',
    'pveum role modify ProxWardenVm --append 1 --privs VM.Monitor',
  ]);
  assert.deepEqual(await rightsIn(['VM.Monitor']), []);
});

test('derives the ACL path that the restore of a mapped device requires', () => {
  const path = (key: string, value: string): string | null => mappingPath({ key, path: value });
  assert.deepEqual(
    [
      path('usb0', 'mapping=stick,usb3=1'),
      path('hostpci1', 'pcie=1,mapping=card'),
      path('virtiofs0', 'photos,cache=auto'),
      path('virtiofs1', 'cache=auto,dirid=photos'),
      path('rng0', '/dev/hwrng'),
      path('dev0', '/dev/hwrng'),
      path('usb0', 'host=10c4:ea60'),
      path('serial0', '/dev/ttyS0'),
    ],
    [
      '/mapping/usb/stick',
      '/mapping/pci/card',
      '/mapping/dir/photos',
      '/mapping/dir/photos',
      '/mapping/hwrng',
      null,
      null,
      null,
    ],
  );
});

test('a VM with node-local devices requires additional privileges', async () => {
  const config = { ide2: 'local:iso/haos.iso,media=cdrom', usb0: 'mapping=zigbee' };
  const hub = `  hub:
    vmid: 291
    nodes: [pve2]
    checks: [http: 'http://10.0.0.191:8123/']
`;
  const { diagnosis } = await runDoctor((setup) => {
    const { world, files } = setup;
    setup.files = Object.fromEntries(
      Object.entries(files).map(([name, text]) => [name, text.replace('\ncontainers:\n', `$&${hub}`)]),
    );
    setup.world = {
      ...world,
      vms: [...(world.vms ?? []), { vmid: 291, node: 'pve1', hostname: 'hub', running: true, config }],
      backups: [...(world.backups ?? []), { vmid: 291, storage: 'nas', ageSeconds: 3600 }],
      tokens: world.tokens.map((token) => ({ ...token, privileges: FULL })),
    };
  });
  const found = diagnosis.findings.filter(({ id }) => id === 'privilege-missing').map(({ text }) => text);
  assert.deepEqual(found, [
    'the token lacks VM.Config.CDROM and VM.Config.HWType on /vms, needed to remove node-specific media and devices from a copy',
    'the token lacks Mapping.Use on /mapping, needed to restore guests that use the mapping',
  ]);
});
