/** Injects single faults, and builds the setups that they need. */

import assert from 'node:assert/strict';
import { fenceFingerprint } from '../../../lib/decide/nodes/verified-fences.ts';
import type { FindingId } from '../../../lib/features/doctor/decide/facts.ts';
import type { ContainerSpec, StorageSpec } from '../../../lib/lab/spec.ts';
import type { LabResponse } from '../../../lib/lab/types.ts';
import { HOLD_INSTALLED } from '../../../lib/model/cluster/boot-hold.ts';
import { formatLineage, PROXWARDEN_TAG } from '../../../lib/model/copies/lineage.ts';
import type { Trap } from '../../scenarios/harness/staged-lab.ts';
import { healthyInventory, healthyWorld, print, type Patient } from './clinic.ts';

/** The expected finding, the function that injects its fault, and other findings that come with it. */
export type Fault = readonly [FindingId, (patient: Patient) => void, ...alsoFound: FindingId[]];

export function yaml(patient: Patient, from: string | RegExp, to: string): void {
  const before = patient.files['home.yaml'] ?? '';
  const after = before.replace(from, to);
  assert.notEqual(after, before, `${String(from)} is not in the inventory`);
  patient.files['home.yaml'] = after;
}

/** Sets the file system of the state directory. */
export function fs(patient: Patient, stateFs: Patient['runner']['stateFs']): void {
  patient.runner = { ...patient.runner, stateFs };
}

/** Adds a line to a container's entry. */
export function entry(patient: Patient, name: string, line: string): void {
  yaml(patient, `  ${name}:\n`, `  ${name}:\n    ${line}\n`);
}

export function container(patient: Patient, vmid: number, change: Partial<ContainerSpec>): void {
  patient.world = {
    ...patient.world,
    containers: patient.world.containers.map((c) => (c.vmid === vmid ? { ...c, ...change } : c)),
  };
}

/** Gives ct4 a VMID too large to derive others from, so that its copies can only use the listed VMIDs. */
export function listAlone(patient: Patient, vmids: string): void {
  const vmid = 1_500_104;
  container(patient, 104, { vmid });
  yaml(patient, 'vmid: 104', `vmid: ${vmid}`);
  entry(patient, 'ct4', `failover: { vmids: [${vmids}] }`);
  const backups = patient.world.backups?.map((b) => (b.vmid === 104 ? { ...b, vmid } : b));
  patient.world = { ...patient.world, ...(backups === undefined ? {} : { backups }) };
}

/** Excludes a container from the nightly job, and gives it a separate job unless `own` is null. */
export function jobOf(
  patient: Patient,
  vmid: number,
  own: Partial<NonNullable<Patient['world']['jobs']>[number]> | null,
): void {
  const jobs = patient.world.jobs ?? [];
  patient.world = {
    ...patient.world,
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
  patient: Patient,
  name: string,
  change: Partial<Patient['world']['nodes'][number]>,
): void {
  patient.world = {
    ...patient.world,
    nodes: patient.world.nodes.map((n) => (n.name === name ? { ...n, ...change } : n)),
  };
}

export function rights(
  patient: Patient,
  path: string,
  change: (names: readonly string[]) => readonly string[],
): void {
  patient.world = {
    ...patient.world,
    tokens: patient.world.tokens.map((token) =>
      token.id === 'proxwarden@pve!ha'
        ? { ...token, privileges: { ...token.privileges, [path]: change(token.privileges[path] ?? []) } }
        : token,
    ),
  };
}

export function extra(patient: Patient, name: string, text: string): void {
  patient.files['home.yaml'] = `${patient.files['home.yaml'] ?? ''}  ${name}:\n    ${text}\n`;
}

/** Replaces plugs with manual fencing, for one node or for all. */
export function unplugged(text: string, which = 'pve\\d'): string {
  const plug = new RegExp(`( {2}${which}:\\n {4}fence:\\n) {6}- http:\\n.*\\n.*\\n`, 'g');
  return text.replaceAll(plug, '$1      - manual\n');
}

/** Records that the node's plug has passed a power-off test. */
export function tried(patient: Patient, name: string): void {
  const url = `http://10.0.0.8/plug/${name}/relay`;
  const key = fenceFingerprint({
    driver: 'http',
    off: { url: `${url}?turn=off`, method: 'GET' },
    status: { url, method: 'GET', field: 'ison', off: false },
    timeoutMs: 0,
  });
  patient.state.takesDown[`home/${name}`] = { [key]: 1 };
}

/** Backs up each guest once, so that there is a log. `mode` is the backup mode of ct1. */
export function saved(
  patient: Patient,
  { mode = 'snapshot', server = false }: { readonly mode?: string; readonly server?: boolean } = {},
): void {
  const storages = patient.world.storages.map((storageSpec) => {
    if (storageSpec.id === 'local') return { ...storageSpec, type: 'lvmthin' as const };
    return server && storageSpec.id === 'nas'
      ? { ...storageSpec, type: 'pbs' as const, server: '10.0.0.9' }
      : storageSpec;
  });
  patient.world = { ...patient.world, storages };
  patient.meanwhile.push(async (lab, clock) => {
    for (const { vmid, node: home } of patient.world.containers)
      await lab.admin('POST', `/nodes/${home}/vzdump`, [
        `vmid=${vmid}`,
        'storage=nas',
        `mode=${vmid === 101 ? mode : 'snapshot'}`,
      ]);
    await clock.sleep(60_000);
  });
}

export function withShell(p: Patient): void {
  yaml(p, 'canaries:', 'shell: { ssh: { user: root } }\ncanaries:');
}

export function storage(p: Patient, id: string, change: Partial<StorageSpec>): Patient['world'] {
  return { ...p.world, storages: p.world.storages.map((s) => (s.id === id ? { ...s, ...change } : s)) };
}

/** Two nodes, optionally with a QDevice. */
export function small(patient: Patient, qdevice?: Patient['world']['qdevice']): void {
  patient.world = { ...healthyWorld([1, 2]), ...(qdevice === undefined ? {} : { qdevice }) };
  patient.files['home.yaml'] = healthyInventory([1, 2]);
}

export function dead(patient: Patient, name: string): void {
  patient.meanwhile.push((lab, clock) => {
    lab.kill(name);
    return clock.sleep(20_000);
  });
}

export function pin(patient: Patient, name: string): void {
  yaml(
    patient,
    'token: env:PROXWARDEN_TOKEN',
    `token: env:PROXWARDEN_TOKEN\n  tls: { fingerprint: "${print(name)}" }`,
  );
}

export function trap(patient: Patient, pattern: RegExp, spring: Trap['spring']): void {
  patient.meanwhile.push((lab) => void lab.traps.push({ pattern, times: null, when: 'before', spring }));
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
export function withHoldOn(...names: string[]): (patient: Patient) => void {
  return (patient) => {
    withShell(patient);
    patient.shell = (name) => ({
      kind: 'ended',
      exitCode: 0,
      output: names.includes(name) ? HOLD_INSTALLED : '',
    });
  };
}

/** A standby of ct1 has taken over as CT 999100101. */
export function takenOver(p: Patient, pool?: string): void {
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
