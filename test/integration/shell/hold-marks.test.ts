/** The boot hold's real script searches the backups while ProxWarden is silent. The last stories get its files from the lab. */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { CLEARED_FILE } from '../../../lib/model/cluster/boot-hold.ts';
import { withMark } from '../../../lib/model/copies/witness-mark.ts';
import { House } from '../../faults/random/boots/house.ts';
import { ALONE, boot, members, skipTo, STARTALL } from './booting-node.ts';

const FAILED_AT = Date.UTC(2026, 2, 1, 12);
const HOUR_MS = 3_600_000;

interface Backup {
  readonly vmid: number;
  readonly ctime: number;
  readonly notes?: string;
}

interface Node {
  /** By their path below the node's directory. */
  readonly configs?: Readonly<Record<string, string>> | undefined;
  /** By storage: its backups, or the shell command that lists them. */
  readonly storages: Readonly<Record<string, readonly Backup[] | string>>;
}

const plain = (vmid: number, hours: number): Backup => ({
  vmid,
  ctime: (FAILED_AT + hours * HOUR_MS) / 1000,
});

function marked(vmid: number, hours: number, epoch = 1): Backup {
  const copy = {
    cluster: 'home',
    node: 'pve2',
    vmid: 1_000_101,
    epoch,
    since: FAILED_AT,
    operation: 'op-1-a',
  };
  return { ...plain(vmid, hours), notes: withMark('"dns", nächtlich', { kind: 'replaced', copy }) };
}

const CONFIGS = {
  'lxc/101.conf': 'onboot: 1\n',
  'lxc/1010.conf': 'onboot: 1\n',
  'qemu-server/201.conf': 'onboot: 1\n',
};

const JOIN = `${members(1, 1)}; sed -i 's/^onboot: 1/onboot: 0/' etc/pve/nodes/*/*.conf`;

/** Boots alone. Unless an event says otherwise, the other node brings the current configs after four minutes. */
function bootAlone(
  t: TestContext,
  { configs = CONFIGS, storages }: Node,
  events: Record<number, string> = {},
) {
  const before = (dir: string): void => {
    for (const [path, text] of Object.entries(configs)) writeFileSync(join(dir, 'etc/pve/nodes', path), text);
    const sections = Object.keys(storages).map((id) => `nfs: ${id}\n\tserver nas\n\tcontent iso,backup\n\n`);
    writeFileSync(
      join(dir, 'etc/pve/storage.cfg'),
      `${sections.join('')}lvmthin: backup-not\n\tcontent images\n`,
    );
    for (const [id, listing] of Object.entries(storages))
      writeFileSync(
        join(dir, `listing-${id}`),
        typeof listing === 'string' ? listing : `cat <<'END'\n${JSON.stringify(listing)}\nEND\n`,
      );
  };
  return boot(t, { 1: ALONE, 20: skipTo(180), 185: skipTo(240), 240: JOIN, ...events }, { before });
}

const [STARTS, WAITS] = [181, 255];

test('the other guests start after three minutes, and a replaced one waits for the other node', async (t) => {
  const { second, started, log } = await bootAlone(t, {
    storages: { nas: [plain(101, -30), marked(101, -6)] },
  });
  assert.deepEqual([second, started], [WAITS, `${STARTS} ${STARTALL}1010,201`]);
  assert.ok(
    log.includes('boot hold: the backups show a failover of 101, waiting for ProxWarden or the other nodes'),
  );
});

const REPLACED = { storages: { nas: [marked(101, -6), marked(201, -6)] } };
const turnOff = (path: string): string => `echo onboot: 0 >etc/pve/nodes/${path}`;

for (const [title, events, second] of [
  [
    'a poll has turned onboot off',
    { 182: turnOff('lxc/101.conf'), 184: turnOff('qemu-server/201.conf') },
    184,
  ],
  [
    'they have been started',
    { 182: 'touch sys/class/net/veth101i0', 184: 'touch sys/class/net/tap201i0' },
    184,
  ],
  [
    'autostart blocks arrive',
    { 240: `${members(1, 1)}; mkdir etc/pve/ha; printf 'ct: 101\\n\\nvm: 201\\n' >etc/pve/ha/resources.cfg` },
    255,
  ],
  ['30 minutes have passed, if their own configs prevail', { 240: members(1, 1), 260: skipTo(1795) }, 1801],
  ['root ends the wait', { 183: `touch .${CLEARED_FILE}` }, 183],
  ['30 minutes have passed', { 240: skipTo(1795) }, 1801],
] as const)
  test(`replaced guests wait until ${title}`, async (t) =>
    assert.equal((await bootAlone(t, REPLACED, events)).second, second));

const withConfig = (text: string): Node['configs'] => ({ 'lxc/101.conf': text });
const lineage = (epoch: number): string =>
  `#proxwarden-lineage%3A container=dns vmid=101 epoch=${epoch} phase=live\n`;

for (const [title, node, second] of [
  ['there is no mark', { storages: { nas: [plain(101, -6)] } }, STARTS],
  [
    "the mark is another guest's",
    { storages: { nas: [plain(101, -6), marked(10, -6), marked(1011, -6)] } },
    STARTS,
  ],
  ['it has been backed up since the mark', { storages: { nas: [marked(101, -6), plain(101, 1)] } }, STARTS],
  ['an older backup was restored', { storages: { nas: [marked(101, -30), plain(101, -6)] } }, WAITS],
  ["the node's time zone dates the backup later", { storages: { nas: [marked(101, 2)] } }, WAITS],
  [
    'another storage has a later backup',
    { storages: { far: [plain(101, 1)], nas: [marked(101, -6)] } },
    WAITS,
  ],
  ['the listing fails', { storages: { nas: 'echo is not online >&2; exit 2' } }, STARTS],
  [
    'the listing is cut off',
    { storages: { nas: `echo '${JSON.stringify([marked(101, -6)]).slice(0, -1)}'` } },
    STARTS,
  ],
  ['only another listing fails', { storages: { far: 'exit 2', nas: [marked(101, -6)] } }, WAITS],
  ['it has onboot=0', { ...REPLACED, configs: withConfig('onboot: 0\n\n[old]\nonboot: 1\n') }, STARTS],
  ['it has returned since', { ...REPLACED, configs: withConfig(`${lineage(2)}onboot: 1\n`) }, STARTS],
  [
    'it has failed again since',
    { storages: { nas: [marked(101, -6, 10)] }, configs: withConfig(`${lineage(9)}onboot: 1\n`) },
    WAITS,
  ],
] as const)
  test(`a guest ${second === WAITS ? 'waits' : 'starts'} if ${title}`, async (t) =>
    assert.equal((await bootAlone(t, node)).second, second));

test('a listing that hangs is ended, and hides no other', async (t) => {
  const storages = { far: 'exec /bin/sleep 120', nas: [marked(101, -6)] };
  // The real `timeout` gets a tenth of the script's limit.
  const shorten = `printf '#!/bin/sh\\n[ $3 = 10 ] && shift 3 && exec /usr/bin/timeout -s KILL 1 "$@"\\n' >bin/timeout; chmod +x bin/timeout`;
  assert.equal((await bootAlone(t, { storages }, { 2: shorten })).second, WAITS);
});

/** The configs of pve1 and the backups, as the lab has them now. */
function filesOf({ stage: { lab } }: House): Node {
  const configs = Object.entries(lab.localNode('pve2').readConfigs()).flatMap(([path, text]) =>
    path.startsWith('nodes/pve1/') ? [[path.slice('nodes/pve1/'.length), text] as const] : [],
  );
  const nas = lab.storages.archives.map(({ vmid, at, notes }) => ({ vmid, notes, ctime: at / 1000 }));
  return { configs: Object.fromEntries(configs), storages: { nas } };
}

for (const [title, command] of [
  ['a failback', 'failback dns'],
  ['an `adopt` of the original', 'adopt dns 101'],
] as const)
  test(`the marks of a real failover hold the original, but not after ${title}`, (t) =>
    House.play('cron, QDevice', {}, async (house) => {
      const outdated = filesOf(house).configs;
      await house.failOver();
      assert.equal((await bootAlone(t, { ...filesOf(house), configs: outdated })).second, WAITS);

      await house.step('revive pve1', 4);
      if (command.startsWith('adopt')) await house.step('stop 1000101 by hand', 'start 101 by hand');
      await house.type(command);
      await house.step(3);
      assert.deepEqual(house.where('dns'), ['pve1/101']);
      assert.match(filesOf(house).configs?.['lxc/101.conf'] ?? '', /^onboot: 1$/m);
      assert.equal((await bootAlone(t, filesOf(house))).second, STARTS);

      // The lab's twin agrees.
      house.home.brokenHosts.add('a');
      await house.step('kill pve1', 'kill pve2', 2, 'revive pve1');
      assert.ok(await house.runWithin(5, 'dns'));
    }));
