/** Tests which nodes lack the machine type or the CPU type that a virtual machine's config names. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hardwareIssues } from '../../../../lib/decide/placement/hardware.ts';
import type { RestoreTarget } from '../../../../lib/decide/placement/issue.ts';
import { vmFacts } from '../../../../lib/pve/replies/parse-vm.ts';

/** Machine types of 9.2 and of 8.2, which doesn't know `+pve1`. */
const NEW = ['pc-q35-10.1', 'pc-q35-9.2+pve1', 'pc-q35-9.2', 'pc-i440fx-8.1'];
const OLD = ['pc-q35-9.2', 'pc-i440fx-8.1'];
const FLAGS = 'fpu pni ssse3 sse4_1 sse4_2 popcnt aes avx avx2 bmi1 bmi2 f16c fma abm movbe xsave'.split(' ');

function said(config: Readonly<Record<string, string>>, there: Partial<RestoreTarget>): string {
  const target: RestoreTarget = {
    node: 'pve2',
    storages: [],
    bridges: null,
    memory: { total: null, used: null, promised: 0, held: 0 },
    machine: 'x86_64',
    machines: null,
    flags: null,
    maySysModify: null,
    mayNameDisks: null,
    ...there,
  };
  return hardwareIssues(vmFacts({ values: config }).vm, target)
    .map(({ what }) => what)
    .join('; ');
}

test('predicts that a node’s QEMU is too old for a machine type, or has dropped it', () => {
  const lacks = (machine: string, machines: readonly string[] | null): boolean =>
    said({ machine }, { machines }) !== '';
  for (const [machine, here, there] of [
    ['pc-q35-10.1', false, true],
    ['pc-q35-9.2+pve1', false, false],
    ['pc-q35-9.2+pve2', true, false],
    ['pc-q35-9.2+pve0,viommu=intel', false, false],
    ['type=pc-i440fx-8.1.pxe', false, false],
    ['pc-i440fx-2.3', true, true],
    // Each node takes its newest version.
    ['q35', false, false],
    ['pc', false, false],
  ] as const)
    assert.deepEqual(
      [lacks(machine, NEW), lacks(machine, OLD), lacks(machine, null)],
      [here, there, false],
      machine,
    );
});

test('predicts that a processor lacks flags that the CPU type needs', () => {
  const lacks = (config: Readonly<Record<string, string>>): string => said(config, { flags: FLAGS });
  assert.equal(lacks({ cpu: 'x86-64-v3' }), '');
  assert.match(
    lacks({ cpu: 'x86-64-v4,flags=+aes' }),
    /^the node's processor lacks avx512f, .* x86-64-v4 needs$/,
  );
  assert.match(lacks({ cpu: 'cputype=Haswell' }), /lacks hle and rtm, which the CPU type Haswell needs/);
  assert.match(lacks({ cpu: 'EPYC-Rome' }), /sse4a/);
  for (const cpu of ['host', 'kvm64', 'max', 'Haswell-noTSX', 'custom-mine'])
    assert.equal(lacks({ cpu }), '', cpu);
  // Without KVM, QEMU emulates the flags.
  assert.equal(lacks({ cpu: 'x86-64-v4', kvm: '0' }), '');
  assert.equal(said({ cpu: 'x86-64-v4' }, { flags: null }), '');
});
