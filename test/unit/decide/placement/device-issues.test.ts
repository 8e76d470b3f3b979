/** Tests the limits of the rules for a target's memory, bridges and snippets. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hookscriptIssues, snippetIssues } from '../../../../lib/decide/placement/device-issues.ts';
import { guestIssues, UNKNOWN_PRIVILEGES } from '../../../../lib/decide/placement/guest-issues.ts';
import { vmMemoryIssues } from '../../../../lib/decide/placement/hardware.ts';
import type { RestoreIssue, RestoreTarget } from '../../../../lib/decide/placement/issue.ts';
import { uplinkIssues } from '../../../../lib/decide/placement/net-issues.ts';
import type { ArchivedConfig, Bridge } from '../../../../lib/model/cluster/guest-config.ts';
import { configFacts, configFromText } from '../../../../lib/pve/replies/parse.ts';
import { containerOf } from '../../../support/decide/parts.ts';

const GIB = 1024 ** 3;

const TARGET: RestoreTarget = {
  ...UNKNOWN_PRIVILEGES,
  node: 'pve2',
  storages: [],
  bridges: null,
  memory: { total: 8 * GIB, used: 4 * GIB, promised: 0, held: 4 * GIB },
  swapBytes: 4 * GIB,
  machine: null,
  machines: null,
  flags: null,
};

function vm(text: string): ArchivedConfig {
  return configFacts(configFromText(text), 'qemu').config;
}

function severityOf([issue]: readonly RestoreIssue[]): string {
  return issue?.severity ?? 'none';
}

test('fixed memory must fit into RAM, all memory into RAM and swap, and pinned memory into free RAM', () => {
  const judge = (text: string, acceptLoss: string[] = []): string =>
    severityOf(vmMemoryIssues(vm(text), acceptLoss, TARGET));
  assert.equal(judge('memory: 8192'), 'none');
  assert.equal(judge('memory: 10240'), 'blocks');
  assert.equal(judge('memory: 10240\nballoon: 2048'), 'none');
  assert.equal(judge('memory: 16384\nballoon: 2048'), 'blocks');
  assert.equal(judge('memory: 6144\nhostpci0: mapping=gpu'), 'blocks');
  assert.equal(judge('memory: 6144\nhostpci0: mapping=gpu', ['hostpci0']), 'none');
});

test('a bridge without a port blocks only if the source has one', () => {
  const bridges = (hasPort: boolean): Bridge[] => [{ name: 'vmbr1', vlanAware: false, hasPort, vids: null }];
  const judge = (source: boolean | null, third: boolean): string => {
    const peers = [
      { name: 'pve1', bridges: source === null ? null : bridges(source) },
      { name: 'pve3', bridges: bridges(third) },
    ];
    const net = { key: 'net1', bridge: 'vmbr1', tag: null, trunks: null };
    return severityOf(uplinkIssues(net, { ...TARGET, bridges: bridges(false), peers }, 'pve1'));
  };
  assert.deepEqual(
    [judge(true, false), judge(false, true), judge(null, true), judge(null, false)],
    ['blocks', 'none', 'tight', 'none'],
  );
});

test('a local snippet blocks unless the target lists it, it is accepted, or no start reads it', () => {
  const custom = 'cicustom: user=local:snippets/a.yaml';
  const config = vm(`${custom}\nide2: local:vm-201-cloudinit,media=cdrom`);
  assert.equal(severityOf(snippetIssues(config, [], TARGET)), 'blocks');
  assert.deepEqual(snippetIssues(config, [], { ...TARGET, snippets: ['local:snippets/a.yaml'] }), []);
  assert.deepEqual(snippetIssues(config, ['cicustom'], TARGET), []);
  assert.deepEqual(snippetIssues(vm(custom), [], TARGET), []);
});

test('a hookscript blocks only where it is known to be missing', () => {
  const script = 'local:snippets/up.sh';
  const judge = (snippets: string[], onSource: string[]): string => {
    const peers = [{ name: 'pve1', bridges: null, snippets: onSource }];
    return severityOf(hookscriptIssues(vm(`hookscript: ${script}`), { ...TARGET, snippets, peers }));
  };
  assert.deepEqual(
    [judge([], [script]), judge([script], [script]), judge([], [])],
    ['blocks', 'none', 'none'],
  );
});

test('lxc.init lines block a restore by a token, unless they are defaults or accepted', () => {
  const isBlocked = (text: string, failover: { restoreVia?: 'shell'; acceptLoss?: string[] } = {}): boolean =>
    guestIssues(containerOf({ failover }), configFacts(configFromText(text)).config, UNKNOWN_PRIVILEGES).some(
      ({ severity }) => severity === 'blocks',
    );
  assert.equal(isBlocked('lxc.init.cwd: /app'), true);
  assert.equal(isBlocked('lxc.init.cwd: /\nlxc.init.uid: 0\nlxc.signal.halt: SIGTERM'), false);
  assert.equal(isBlocked('lxc.init.uid: 1001', { restoreVia: 'shell' }), false);
  assert.equal(isBlocked('lxc.init.uid: 1001', { acceptLoss: ['lxc.init'] }), false);
});
