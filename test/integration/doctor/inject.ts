/** Injects single faults, and builds the setups that they need. */

import assert from 'node:assert/strict';
import { fenceFingerprint } from '../../../lib/decide/nodes/verified-fences.ts';
import type { FindingId } from '../../../lib/features/doctor/decide/facts.ts';
import type { ContainerSpec, StorageSpec } from '../../../lib/lab/spec.ts';
import type { LabResponse } from '../../../lib/lab/types.ts';
import { HOLD_INSTALLED } from '../../../lib/model/cluster/hold-files.ts';
import { formatLineage, PROXWARDEN_TAG } from '../../../lib/model/copies/lineage.ts';
import type { Trap } from '../../support/harness/staged-lab.ts';
import { healthyInventory, healthyWorld, print, type DoctorSetup } from './run-doctor.ts';

/** The expected finding, the function that injects its fault, and other findings that come with it. */
export type Fault = readonly [FindingId, (setup: DoctorSetup) => void, ...alsoFound: FindingId[]];

export function yaml(setup: DoctorSetup, from: string | RegExp, to: string): void {
  const before = setup.files['home.yaml'] ?? '';
  const after = before.replace(from, to);
  assert.notEqual(after, before, `${String(from)} is not in the inventory`);
  setup.files['home.yaml'] = after;
}

/** Sets the file system of the state directory. */
export function fs(setup: DoctorSetup, stateFs: DoctorSetup['runner']['stateFs']): void {
  setup.runner = { ...setup.runner, stateFs };
}

/** Has git track the state or a secret. */
export function tracked(setup: DoctorSetup, kind: 'secret' | 'state'): void {
  setup.runner = { ...setup.runner, tracked: [{ kind, text: `git tracks the ${kind}`, fix: 'untrack it' }] };
}

/** Adds a line to a container's entry. */
export function entry(setup: DoctorSetup, name: string, line: string): void {
  yaml(setup, `  ${name}:\n`, `  ${name}:\n    ${line}\n`);
}

export function container(setup: DoctorSetup, vmid: number, change: Partial<ContainerSpec>): void {
  setup.world = {
    ...setup.world,
    containers: setup.world.containers.map((c) => (c.vmid === vmid ? { ...c, ...change } : c)),
  };
}

/** Gives ct4 a VMID too large to derive others from, so that its copies can only use the listed VMIDs. */
export function listAlone(setup: DoctorSetup, vmids: string): void {
  const vmid = 1_500_104;
  container(setup, 104, { vmid });
  yaml(setup, 'vmid: 104', `vmid: ${vmid}`);
  entry(setup, 'ct4', `failover: { vmids: [${vmids}] }`);
  const backups = setup.world.backups?.map((b) => (b.vmid === 104 ? { ...b, vmid } : b));
  setup.world = { ...setup.world, ...(backups === undefined ? {} : { backups }) };
}

/** Excludes a container from the nightly job, and gives it a separate job unless `own` is null. */
export function jobOf(
  setup: DoctorSetup,
  vmid: number,
  own: Partial<NonNullable<DoctorSetup['world']['jobs']>[number]> | null,
): void {
  const jobs = setup.world.jobs ?? [];
  setup.world = {
    ...setup.world,
    jobs: [
      ...jobs.map((job) =>
        job.id === 'nightly' ? { ...job, exclude: [...(job.exclude ?? []), vmid] } : job,
      ),
      ...(own === null
        ? []
        : [{ id: `job-${vmid}`, storage: 'nas', schedule: '21:00', vmids: [vmid], ...own }]),
    ],
  };
}

export function node(
  setup: DoctorSetup,
  name: string,
  change: Partial<DoctorSetup['world']['nodes'][number]>,
): void {
  setup.world = {
    ...setup.world,
    nodes: setup.world.nodes.map((n) => (n.name === name ? { ...n, ...change } : n)),
  };
}

export function rights(
  setup: DoctorSetup,
  path: string,
  change: (names: readonly string[]) => readonly string[],
): void {
  setup.world = {
    ...setup.world,
    tokens: setup.world.tokens.map((token) =>
      token.id === 'proxwarden@pve!ha'
        ? { ...token, privileges: { ...token.privileges, [path]: change(token.privileges[path] ?? []) } }
        : token,
    ),
  };
}

export function extra(setup: DoctorSetup, name: string, text: string): void {
  setup.files['home.yaml'] = `${setup.files['home.yaml'] ?? ''}  ${name}:\n    ${text}\n`;
}

/** Replaces plugs with manual fencing, for one node or for all. */
export function unplugged(text: string, which = 'pve\\d'): string {
  const plug = new RegExp(`( {2}${which}:\\n {4}fence:\\n) {6}- http:\\n.*\\n.*\\n`, 'g');
  return text.replaceAll(plug, '$1      - manual\n');
}

/** Records that the node's plug has passed a power-off test. */
export function tried(setup: DoctorSetup, name: string): void {
  const url = `http://10.0.0.8/plug/${name}/relay`;
  const key = fenceFingerprint({
    driver: 'http',
    off: { url: `${url}?turn=off`, method: 'GET' },
    status: { url, method: 'GET', field: 'ison', off: false },
    timeoutMs: 0,
  });
  setup.state.takesDown[`home/${name}`] = { [key]: 1 };
}

/** Backs up each guest once, so that there is a log. `mode` is the backup mode of ct1. */
export function saved(
  setup: DoctorSetup,
  { mode = 'snapshot', server = false }: { readonly mode?: string; readonly server?: boolean } = {},
): void {
  const storages = setup.world.storages.map((storageSpec) => {
    if (storageSpec.id === 'local') return { ...storageSpec, type: 'lvmthin' as const };
    return server && storageSpec.id === 'nas'
      ? { ...storageSpec, type: 'pbs' as const, server: '10.0.0.9' }
      : storageSpec;
  });
  setup.world = { ...setup.world, storages };
  setup.meanwhile.push(async (lab, clock) => {
    for (const { vmid, node: home } of setup.world.containers)
      await lab.admin('POST', `/nodes/${home}/vzdump`, [
        `vmid=${vmid}`,
        'storage=nas',
        `mode=${vmid === 101 ? mode : 'snapshot'}`,
      ]);
    await clock.sleep(60_000);
  });
}

export function withShell(p: DoctorSetup): void {
  yaml(p, 'canaries:', 'shell: { ssh: { user: root } }\ncanaries:');
}

export function storage(p: DoctorSetup, id: string, change: Partial<StorageSpec>): DoctorSetup['world'] {
  return { ...p.world, storages: p.world.storages.map((s) => (s.id === id ? { ...s, ...change } : s)) };
}

/** Two nodes, optionally with a QDevice. */
export function small(setup: DoctorSetup, qdevice?: DoctorSetup['world']['qdevice']): void {
  setup.world = { ...healthyWorld([1, 2]), ...(qdevice === undefined ? {} : { qdevice }) };
  setup.files['home.yaml'] = healthyInventory([1, 2]);
}

export function dead(setup: DoctorSetup, name: string): void {
  setup.meanwhile.push((lab, clock) => {
    lab.kill(name);
    return clock.sleep(20_000);
  });
}

export function pin(setup: DoctorSetup, name: string): void {
  yaml(
    setup,
    'token: env:PROXWARDEN_TOKEN',
    `token: env:PROXWARDEN_TOKEN\n  tls: { fingerprint: "${print(name)}" }`,
  );
}

export function trap(setup: DoctorSetup, pattern: RegExp, spring: Trap['spring']): void {
  setup.meanwhile.push((lab) => void lab.traps.push({ pattern, times: null, when: 'before', spring }));
}

export function reply(data: unknown, status = 200, statusText = 'OK'): LabResponse {
  return {
    status,
    statusText,
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ data }),
  };
}

/** A root shell, which finds the boot hold on these nodes. */
export function withHoldOn(...names: string[]): (setup: DoctorSetup) => void {
  return (setup) => {
    withShell(setup);
    setup.shell = (name) => ({
      kind: 'ended',
      exitCode: 0,
      output: names.includes(name) ? HOLD_INSTALLED : '',
    });
  };
}

/** A standby of ct1 has taken over as CT 999100101. */
export function takenOver(p: DoctorSetup, pool?: string): void {
  yaml(p, '    nodes: [pve2]\n', `    nodes: [pve2, pve1]\n`);
  entry(p, 'ct1', 'standby: { node: pve2 }');
  container(p, 101, { running: false, onboot: false });
  const vmid = 999_100_101;
  const description = formatLineage({
    container: 'ct1',
    cluster: 'home',
    node: 'pve2',
    vmid,
    epoch: 1,
    supersedes: 'pve1/101@0',
    operation: 'op',
    source: 'nas:x',
    phase: 'live',
    at: 0,
  });
  const copy = {
    vmid,
    node: 'pve2',
    hostname: 'ct1',
    running: true,
    tags: [PROXWARDEN_TAG],
    description,
    ...(pool === undefined ? {} : { pool }),
  };
  p.world = { ...p.world, containers: [...p.world.containers, copy] };
}
