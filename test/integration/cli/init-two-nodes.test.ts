/** Tests the setup of two stand-alone nodes in one run of `init`. */

import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { EXIT } from '../../../lib/util/errors.ts';
import { inProcess } from '../../support/e2e/in-process.ts';
import { tempFolder } from '../../support/observe/probe-helpers.ts';
import { git, publish, write } from '../sync/repository.ts';
import {
  ADDRESSES,
  guest,
  LOCAL,
  PASSWORDS,
  serverOn,
  twoNodes,
  type Replies,
} from './init-two-nodes-stage.ts';

/** Its unreadable setting must not matter. */
const ISOS = { id: 'isos', type: 'dir', path: '/isos', content: ['iso'], pruneBackups: 'keep-last=many' };
const SERVERS = [LOCAL, serverOn('pve1'), serverOn('pve2')];
const NAS = { id: 'nas', type: 'nfs', content: ['backup'], shared: true, export: 'nas', server: '10.0.0.9' };
const HOME = {
  pve1: {
    storages: [...SERVERS, ISOS],
    containers: [
      guest('pve1', 100, 'web', 'http 10.0.0.21:80'),
      guest('pve1', 101, 'resolver', 'dns 10.0.0.53:53'),
    ],
    jobs: [{ id: 'old', storage: 'local', prune: { 'keep-last': 2 } }],
  },
  pve2: { storages: SERVERS, containers: [guest('pve2', 100, 'db', 'tcp 10.0.0.22:5432')] },
};

function withStorages(first: readonly object[], second = first): typeof HOME {
  return {
    pve1: { ...HOME.pve1, storages: [LOCAL, ...first] },
    pve2: { ...HOME.pve2, storages: [LOCAL, ...second] },
  };
}

function operator(...more: Replies): Replies {
  const passwords = Object.values(PASSWORDS);
  return [
    ...more,
    [/Address of one node/, ADDRESSES.pve1],
    [/Address of the second node/, ADDRESSES.pve2],
    [/fingerprint match/, 'yes'],
    [/Password of root/, () => passwords.shift() ?? assert.fail('a third password')],
    [/Install the service/, 'no'],
  ];
}

test('on a node, one run sets up a mutual pair, and prints the command for the other node', async (t) => {
  const { run, folder, dir, inventory, contentOf } = twoNodes(t, HOME, 'pve1');
  const { output, asked } = await run(`init --token-file ${folder}/pve1.token`, operator());
  assert.ok(asked.length <= 16, asked.join('\n'));
  const { guests, mutual, clusters } = inventory();
  assert.deepEqual(
    mutual?.nodes.map(({ node }) => node),
    ['pve1', 'pve2'],
  );
  assert.deepEqual(
    Object.values(guests).map(({ name, backup, nodes, failover }) =>
      [name, backup.storages, nodes.map(({ node }) => node), failover.autostart, failover.returnRisk].join(
        ' ',
      ),
    ),
    [
      'web pbs-pve2,pbs-pve1 pve2,pve1 proxwarden refused',
      'resolver pbs-pve2,pbs-pve1 pve2,pve1 pve accepted',
      'db pbs-pve1,pbs-pve2 pve1,pve2 proxwarden refused',
    ],
  );
  // The backup servers fail with their nodes.
  assert.deepEqual(
    clusters['pve2']?.canaries.map(({ label }) => label),
    ['ping 10.0.0.1'],
  );
  assert.deepEqual((await contentOf('pve1')).jobs, ['local', 'pbs-pve2']);
  assert.deepEqual((await contentOf('pve2')).jobs, ['pbs-pve1']);
  assert.match(output, /db: backup done: pbs-pve1:[^]*test restore done/);
  assert.match(output, /add a heartbeat[^]*third copy of the backups[^]*Root on either node/);
  const copy = (path: string): string =>
    `mkdir -p ${folder} && rm -rf ${path}.incoming && scp -rp root@10.0.0.11:${path} ${path}.incoming && proxwarden sync --from ${path}.incoming && `;
  assert.equal(
    output.trimEnd().split('\n').at(-1),
    `  ${[dir, `${folder}/pve1.token`, `${folder}/pve2.token`].map(copy).join('')}proxwarden install --inventory ${dir}`,
  );
  for (const node of ['pve1', 'pve2'])
    assert.ok(!output.includes(readFileSync(`${folder}/${node}.token`, 'utf8').trim().replace(/.*=/, '')));
});

test('in a clone, init offers sync, hides the secrets from git, and lets the other node clone', async (t) => {
  const { run, folder, dir, installs } = twoNodes(t, HOME, 'pve1');
  write(folder, { README: '' });
  publish(folder, tempFolder(t), '');
  await run('install --print');
  assert.equal(installs.length, 1, 'the stage must have replaced `install`');
  const replies = operator([/Fix this now/, 'no'], [/Install the service|Follow that/, 'yes']);
  const { output } = await run(`init --token-file ${folder}/pve1.token`, replies);
  if (process.getuid?.() === 0) {
    assert.match(output, /whoever can push to the branch main .*\nFollow that branch\? .*\[no?]/i);
    assert.match(installs[1] ?? '', /^install --sync /);
  }
  assert.equal(git(folder, 'status', '--short'), '?? inventory/');

  assert.equal((await inProcess(['sync', '--inventory', dir])).code, EXIT.ok);
  const joined = (await run('init --pair mutual', operator())).output;
  assert.match(joined, /git clone -b main .*scp .*pve2\.token.* proxwarden install .* --sync\n$/);
  assert.doesNotMatch(joined, /inventory\.incoming/);
});

test('on a third machine, the same run sets up an automatic pair', async (t) => {
  const { run, folder, inventory } = twoNodes(t, HOME, 'raspberry');
  const replies = operator(
    [/Add smart plugs|Accept that risk|Do both plugs/, 'yes'],
    [/Fix this now/, 'no'],
    [/plug of pve1/, '10.0.0.71'],
    [/plug of pve2/, '10.0.0.72'],
  );
  const { output, asked } = await run(`init --token-file ${folder}/pve1.token`, replies);
  assert.ok(asked.length <= 20, asked.join('\n'));
  assert.equal(inventory().clusters['pve1']?.pair?.peer.node, 'pve2');
  assert.doesNotMatch(output, /scp/);
  assert.doesNotMatch(
    (await run('doctor --verbose')).output,
    /Sys\.AccessNetwork|pair-no-delay|backup-job-|backup-storage-local/,
  );
});

test('without backup storages, init prints the commands for both, and changes nothing', async (t) => {
  const { run, flags, dir, contentOf } = twoNodes(t, withStorages([]), 'pve1');
  const { code, output } = await run(`init ${flags()}`);
  assert.equal(code, EXIT.blocked);
  assert.match(
    output,
    /On pve2, [^]*pvesm add pbs pbs-pve2 --server 10\.0\.1\.11 .*\n.*ssh root@10\.0\.0\.11 sh$/m,
  );
  assert.match(
    output,
    /On pve1, [^]*pvesm add pbs pbs-pve1 --server 10\.0\.0\.11 .*\n.*ssh root@10\.0\.1\.11 sh$/m,
  );
  assert.match(output, /prune-job create .* --max-depth 0/);
  assert.deepEqual(await contentOf('pve1'), { jobs: ['local'], users: ['root@pam'] });
  assert.ok(!existsSync(dir));
});

test('init checks the storages again without asking for the passwords again', async (t) => {
  const { run, folder } = twoNodes(
    t,
    withStorages([serverOn('pve1'), serverOn('pve2')], [serverOn('pve2')]),
    'pve1',
  );
  const answers = ['yes', 'no'];
  const { output } = await run(
    `init --token-file ${folder}/t`,
    operator([/Check again/, () => answers.shift() ?? '']),
  );
  assert.equal(output.match(/^ {2}pvesm add pbs pbs-pve1 --server 10\.0\.0\.11 .* --password$/gm)?.length, 2);
  assert.match(output, /no backup storage would survive the failure of pve2; nothing was changed/);
});

test('the nodes may have different IDs for a storage, but not one ID for different storages', async (t) => {
  const named = (a: string, b: string): object[] => [serverOn('pve1', a), serverOn('pve2', b)];
  const distinct = twoNodes(t, withStorages(named('a1', 'a2'), named('b1', 'b2')), 'pve1');
  await distinct.run(`init ${distinct.flags()}`);
  const { web } = distinct.inventory().guests;
  assert.deepEqual(
    [web?.backup.storages, web?.elsewhere['pve2']?.backupStorages],
    [
      ['a2', 'a1'],
      ['b2', 'b1'],
    ],
  );

  const crossed = twoNodes(t, withStorages(named('near', 'far'), named('far', 'near')), 'pve1');
  const { code, output } = await crossed.run(`init ${crossed.flags()}`);
  assert.equal(code, EXIT.blocked);
  assert.equal(output.match(/pvesm add pbs pbs-pve[12] /g)?.length, 4);
});

test('nodes with the same vmids do not get the same directory of a NAS', async (t) => {
  const same = twoNodes(t, withStorages([NAS]), 'raspberry');
  const { code, output } = await same.run(`init ${same.flags()}`);
  assert.equal(code, EXIT.blocked);
  assert.equal(output.match(/pvesm add dir nas-pve2 /g)?.length, 2);

  const world = withStorages([NAS]);
  const containers = [guest('pve2', 200, 'db', 'tcp 10.0.0.22:5432')];
  const apart = twoNodes(t, { ...world, pve2: { ...world.pve2, containers } }, 'raspberry');
  await apart.run(`init ${apart.flags()} --pair manual`);
  const { db } = apart.inventory().guests;
  assert.deepEqual(
    [db?.backup.storage, db?.backup.storages, db?.failover.autostart],
    ['nas', undefined, 'proxwarden'],
  );
});

test('an empty node gets a job for the copies, and the privileges for their storage', async (t) => {
  const fast = { id: 'fast', type: 'lvmthin', content: ['rootdir'] };
  const pve2 = { storages: [{ id: 'local', content: ['backup'] }, fast, ...SERVERS.slice(1)] };
  const { run, folder, inventory, contentOf } = twoNodes(t, { ...HOME, pve2 }, 'pve2');
  const { output } = await run(
    `init --token-file ${folder}/t`,
    operator([/keep onboot/, 'none'], [/Fix this now/, 'no']),
  );
  assert.deepEqual((await contentOf('pve2')).jobs, ['pbs-pve1']);
  const { resolver } = inventory().guests;
  assert.deepEqual(
    [resolver?.elsewhere['pve2']?.restoreStorage, resolver?.failover.autostart],
    ['fast', 'proxwarden'],
  );
  assert.match(output, /run on pve1 as root:\n.*root@10\.0\.1\.11:/m);
});

test('a mutual pair needs a node, and the second node must be another one', async (t) => {
  const { run, flags, folder, dir } = twoNodes(t, HOME, 'raspberry');
  const replies = operator([/second node/, ADDRESSES.pve1], [/Password of root/, PASSWORDS.pve1]);
  assert.match((await run(`init --token-file ${folder}/t`, replies)).output, /is the first node again/);
  assert.ok(!existsSync(dir));
  const incomplete = await run(
    `init --endpoint ${ADDRESSES.pve1} --token env:T --ca ca.pem --peer ${ADDRESSES.pve2}`,
  );
  assert.match(incomplete.output, /--peer-fingerprint SHA256; --peer-password-file FILE or --peer-token/);
  await run(`init ${flags()}`);
  const { code, output } = await run('init --pair mutual');
  assert.equal(code, EXIT.usage);
  assert.match(output, /this machine is neither pve1 nor pve2/);
});

test('a guest that is added later gets the other node as a target, and the whole list of storages', async (t) => {
  const { run, flags, inventory, dir } = twoNodes(t, HOME, 'pve1');
  await run(`init ${flags()} --pair mutual`);
  const file = `${dir}/pve1.yaml`;
  writeFileSync(file, readFileSync(file, 'utf8').replace(/^ {2}web:\n(?: {4}.*\n)+/m, ''));
  const { output } = await run('init --add web --cluster pve1');
  const { web } = inventory().guests;
  assert.deepEqual(
    [web?.file, web?.mode, web?.backup.storages, web?.failover.autostart],
    [`${dir}/pve1-2.yaml`, 'protect', ['pbs-pve2', 'pbs-pve1'], 'proxwarden'],
  );
  assert.match(output, /To give pve2 this inventory/);
  assert.doesNotMatch(`${output}${(await run('audit web')).output}`, /unreachable|not\s+polled/);
});

test('two empty backup servers are not one, although their datastores have the same name', async (t) => {
  const { run, folder, labs } = twoNodes(t, { ...HOME, pve1: { ...HOME.pve1, jobs: [] } }, 'pve1');
  for (const lab of labs.all) {
    const handle = lab.handle.bind(lab);
    lab.handle = async (...call) => {
      const response = await handle(...call);
      return { ...response, body: response.body.replaceAll(/"datastore":"on-pve\d"/g, '"datastore":"same"') };
    };
  }
  const { code, output } = await run(`init --token-file ${folder}/pve1.token`, operator());
  assert.equal(code, EXIT.ok);
  assert.doesNotMatch(output, /same\s+vmids/);
});
