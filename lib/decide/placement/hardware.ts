/**
 * Finds QEMU and CPU features that a VM's config needs and a node lacks: the copy would be restored there but would not
 * start. `cpu: host` and unversioned machine types work on every node. Pure.
 */

import type { ArchivedConfig } from '../../model/cluster/guest-config.ts';
import { isDeletedFromCopy } from '../../model/cluster/resource-mappings.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { toRun } from '../../model/steps/steps.ts';
import { listed } from '../../util/text.ts';
import { formatSize } from '../../util/units.ts';
import { hasShell } from './fit.ts';
import { hostSettings } from './host-settings.ts';
import { blockingIssue, issueOfSource, type RestoreIssue, type RestoreTarget } from './issue.ts';

type Vm = ArchivedConfig['vm'];

/**
 * `pc-q35-9.2+pve1` as nodes list it; null: the type has no version. `+pve0` is the type itself, and `.pxe` stands for
 * another firmware.
 */
export function versionedMachineType(vm: Vm): string | null {
  const [machine = null] = /^pc-(?:i440fx|q35)-\d[\d.]*\d(?:\+pve[1-9]\d*)?/.exec(vm?.machine ?? '') ?? [];
  return machine;
}

const X86_64_V2_FLAGS = ['pni', 'ssse3', 'sse4_1', 'sse4_2', 'popcnt'];
const X86_64_V3_FLAGS = [
  ...X86_64_V2_FLAGS,
  'aes',
  'avx',
  'avx2',
  'bmi1',
  'bmi2',
  'f16c',
  'fma',
  'abm',
  'movbe',
  'xsave',
];
const AVX512_FLAGS = ['avx512f', 'avx512bw', 'avx512cd', 'avx512dq', 'avx512vl'];

/**
 * Flags, as Linux names them, without which QEMU refuses a model (Proxmox's and QEMU's source, unmeasured). Only those
 * that distinguish the generations are listed, so a node that has them may still lack another one. The first matching
 * name counts.
 */
const CPU_MODEL_FLAGS: readonly (readonly [RegExp, readonly string[]])[] = [
  [/^x86-64-v2$/, X86_64_V2_FLAGS],
  [/^x86-64-v2-AES$/, [...X86_64_V2_FLAGS, 'aes']],
  [/^x86-64-v3$/, X86_64_V3_FLAGS],
  [/^x86-64-v4$/, [...X86_64_V3_FLAGS, ...AVX512_FLAGS]],
  [/^Nehalem/, ['sse4_2', 'popcnt']],
  [/^Westmere/, ['sse4_2', 'aes']],
  [/^SandyBridge/, ['aes', 'avx']],
  [/^IvyBridge/, ['avx', 'f16c', 'rdrand']],
  [/^(?:Haswell|Broadwell)-noTSX/, ['avx2', 'bmi2', 'fma']],
  [/^(?:Haswell|Broadwell)/, ['avx2', 'bmi2', 'fma', 'hle', 'rtm']],
  [/^Skylake-Client(?:-noTSX|-v4)/, ['avx2', 'adx', 'rdseed']],
  [/^Skylake-Client/, ['avx2', 'adx', 'rdseed', 'hle', 'rtm']],
  [/^Skylake-Server(?:-noTSX|-v[45])/, AVX512_FLAGS],
  [/^Skylake-Server/, [...AVX512_FLAGS, 'hle', 'rtm']],
  [/^(?:Cascadelake|Icelake)-Server/, [...AVX512_FLAGS, 'avx512_vnni']],
  [/^(?:Cooperlake|SapphireRapids|GraniteRapids)/, [...AVX512_FLAGS, 'avx512_vnni', 'avx512_bf16']],
  [/^EPYC-(?:Genoa|Turin)/, [...AVX512_FLAGS, 'sse4a', 'clwb']],
  [/^EPYC-(?:Rome|Milan)/, ['avx2', 'sse4a', 'clwb']],
  [/^EPYC/, ['avx2', 'sse4a', 'sha_ni']],
  [/^Opteron_G[45]/, ['avx', 'sse4a', 'fma4', 'xop']],
  [/^(?:Opteron_G3|phenom)/, ['sse4a']],
];

/** Flags that the node's processor must have; none: any processor will do, or the need is unknown. */
export function requiredCpuFlags(vm: Vm): readonly string[] {
  const model = vm?.cpu ?? '';
  return CPU_MODEL_FLAGS.find(([name]) => name.test(model))?.[1] ?? [];
}

/** Why a VM with more vCPUs than the node has processors cannot get fewer. */
export function coreIssues(
  config: ArchivedConfig,
  failover: Pick<ProtectedGuest['failover'], 'restoreVia' | 'fewerCores'>,
  target: RestoreTarget,
): RestoreIssue[] {
  const { cpus, mayChangeCores } = target;
  const wanted = config.vm?.cpus ?? 1;
  if (cpus === undefined || wanted <= cpus) return [];
  const canLower = hostSettings(config).some(({ kind }) => kind === 'cores');
  if (!canLower || failover.fewerCores !== true)
    return [
      issueOfSource(
        `the node has only ${cpus} logical processors, so Proxmox VE cannot start a VM with ${wanted} vCPUs`,
        `lower sockets × cores to ${cpus} (Hardware → Processors), and create a new backup`,
        canLower && failover.fewerCores === undefined ? 'set failover.fewerCores: true' : null,
      ),
    ];
  return mayChangeCores === false && !hasShell(failover, target)
    ? [
        blockingIssue(
          'the copy needs fewer cores, and the token lacks VM.Config.CPU',
          toRun(proxwarden('init', [], { rights: true })),
        ),
      ]
    : [];
}

export function hardwareIssues(vm: Vm, { node, machines, flags }: RestoreTarget): RestoreIssue[] {
  const machine = versionedMachineType(vm);
  const lacking = flags === null ? [] : requiredCpuFlags(vm).filter((flag) => !flags.includes(flag));
  return [
    ...(machine === null || machines === null || supportsMachineType(machines, machine)
      ? []
      : [
          issueOfSource(
            `the node's QEMU does not support the machine type ${machine}`,
            'choose a version that all nodes support (Hardware → Machine), and create a new backup',
            `upgrade ${node}`,
          ),
        ]),
    ...(lacking.length === 0
      ? []
      : [
          issueOfSource(
            `the node's processor lacks ${listed(lacking)}, which the CPU type ${vm?.cpu ?? ''} needs`,
            'choose a CPU type that all nodes support (Hardware → Processors; type host works on every node), and create a new backup',
          ),
        ]),
  ];
}

/**
 * Unlike a container's limit, a VM's memory is allocated at its start. Linux refuses more than RAM and swap together,
 * even with ballooning. Memory that ballooning cannot reclaim must fit into RAM, and with a PCI device all of it must
 * be free.
 */
export function vmMemoryIssues(
  { vm, memory, devices }: ArchivedConfig,
  acceptLoss: readonly string[],
  { memory: { total, held }, swapBytes = Infinity }: RestoreTarget,
): RestoreIssue[] {
  if (vm === undefined || memory === null || total === null) return [];
  const isPinned = devices.some(
    (device) => device.key.startsWith('hostpci') && !isDeletedFromCopy(device, acceptLoss),
  );
  const limits = [
    { applies: true, need: vm.minMemory ?? memory, has: total, of: 'of memory' },
    { applies: true, need: memory, has: total + swapBytes, of: 'of memory and swap' },
    { applies: isPinned, need: memory, has: total - held, of: 'of free memory' },
  ];
  const exceeded = limits.find(({ applies, need, has }) => applies && need > has);
  if (exceeded === undefined) return [];
  const { need, has, of } = exceeded;
  return [
    issueOfSource(
      `the node has ${formatSize(Math.max(has, 0))} ${of}, but the VM needs ${formatSize(need)} to start`,
      'give the VM less memory and create a new backup',
      'add another node to nodes in the inventory',
    ),
  ];
}

/** Before 8.3 no node listed Proxmox's own revisions. */
function supportsMachineType(machines: readonly string[], machine: string): boolean {
  const [base = machine] = machine.split('+');
  return machines.includes(machines.some((candidate) => candidate.includes('+pve')) ? machine : base);
}
