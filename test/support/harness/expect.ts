/** Checks the expectations of a scenario against the lab's true state, the state files and the last command. */

import assert from 'node:assert/strict';
import * as z from 'zod';
import { bridgeOf } from '../../../lib/model/cluster/nets.ts';
import { archiveOf } from '../../../lib/model/cluster/volid.ts';
import { guestPath } from '../../../lib/pve/calls.ts';
import { parseDuration } from '../../../lib/util/units.ts';
import { SHOWN_CHECKS, type Check } from './expect-shown.ts';
import type { Stage } from './stage.ts';

const Audit = z.object({
  nodes: z.array(z.object({ containers: z.array(z.object({ container: z.string(), outcome: z.string() })) })),
});
const Findings = z.object({ findings: z.array(z.object({ id: z.string() })) });

const checks: readonly (readonly [RegExp, Check])[] = [
  ...SHOWN_CHECKS,
  [/^exit (\d+|killed)$/, (s, code) => assert.equal(String(s.exit ?? 'killed'), code, s.log.recent())],
  [/^running (\S+) on (.+)$/, (s, name, nodes) => assert.deepEqual(nodesOf(s, name), nodes?.split(' '))],
  [
    /^audit (\S+) (automatic|by-hand|stays-down)$/,
    async (s, name, outcome) => {
      const { nodes } = Audit.parse(await s.json(['audit']));
      const all = nodes.flatMap(({ containers }) => containers);
      assert.equal(all.find(({ container }) => container === name)?.outcome, outcome);
    },
  ],
  [
    /^(no )?finding (\S+)$/,
    async (s, no, id) => {
      const ids = Findings.parse(await s.json(['doctor'])).findings.map((finding) => finding.id);
      assert.equal(ids.includes(id), no === '', ids.join(' '));
    },
  ],
  [/^nothing runs of (\S+)$/, (s, name) => assert.deepEqual(nodesOf(s, name), [])],
  [
    /^answers (\S+)$/,
    (s, name) =>
      assert.ok(s.labs.running().some((c) => c.hostname === name && c.services.every((v) => v.up))),
  ],
  [
    /^copies (\S+) (\d+)$/,
    (s, name, n) => assert.equal(s.labs.containers().filter((c) => c.hostname === name).length, Number(n)),
  ],
  [
    /^disk of (\d+) on (\S+)$/,
    async (s, vmid, storage) => assert.equal((await rootDiskOf(s, vmid)).split(':')[0], storage),
  ],
  [
    /^storages of (\S+) are (.+)$/,
    async (s, name, storages) => {
      const copy = s.labs.running().find(({ hostname }) => hostname === name);
      const { data } = z
        .object({ data: z.record(z.string(), z.unknown()) })
        .parse(await configOf(s, `${copy?.vmid}@${copy?.node}`));
      const disks = ['rootfs', 'mp0', 'scsi0', 'scsi1'].flatMap((key) => data[key] ?? []);
      assert.equal(disks.map((disk) => z.string().parse(disk).split(':')[0]).join(' '), storages);
    },
  ],
  [
    /^bridge of (\d+@\S+) (\S+)$/,
    async (s, which, bridge) => {
      const found = guest(s, which);
      assert.ok(found !== undefined, `there is no guest ${which}`);
      const body = await s.run(
        s.labs.of(found.node).admin('GET', guestPath(found.node, found, 'config'), []),
      );
      assert.equal(
        bridgeOf(z.object({ data: z.object({ net0: z.string() }) }).parse(JSON.parse(body)).data.net0),
        bridge,
      );
    },
  ],
  [/^no vmid (\d+(?:@\S+)?)$/, (s, which) => assert.equal(guest(s, which), undefined)],
  [/^vmid (\d+) on (\S+)$/, (s, vmid, node) => assert.equal(guest(s, `${vmid}@${node}`)?.node, node)],
  [
    /^no disks of (\d+) on (\S+)$/,
    (s, vmid, node = '') => assert.deepEqual(s.labs.of(node).volumes(node, Number(vmid)), []),
  ],
  [
    /^onboot (\d+(?:@\S+)?) (on|off)$/,
    (s, which, how) => assert.equal(guest(s, which)?.onboot, how === 'on'),
  ],
  [
    /^tags (\d+) (\S+)$/,
    (s, vmid, tags) =>
      assert.equal(
        s.labs
          .containers()
          .find((c) => c.vmid === Number(vmid))
          ?.tags.join(';'),
        tags,
      ),
  ],
  [
    /^power (\S+) (on|off)$/,
    (s, node, how) => assert.equal(s.labs.nodes().find((n) => n.name === node)?.power, how),
  ],
  [
    /^(\d+) calls of \/(.+)\/$/,
    (s, n, pattern) => assert.equal(callsOf(s, pattern).length, Number(n), s.labs.calls.join('\n')),
  ],
  [
    /^at most (\d+) reads$/,
    ({ labs }, most) => {
      const read = labs.reads.splice(0);
      assert.ok(read.length <= Number(most), `${read.length} reads:\n${read.join('\n')}`);
    },
  ],
  [
    /^(no|\d+) reads of \/(.+)\/$/,
    ({ labs }, count, pattern) => {
      const reads = labs.reads.filter((path) => new RegExp(pattern ?? '').test(path));
      assert.equal(reads.length, count === 'no' ? 0 : Number(count), reads.join('\n'));
    },
  ],
  // Protecting a backup doesn't count as a call here.
  [
    /^no calls$/,
    (s) =>
      assert.deepEqual(
        s.labs.calls.filter((call) => !/^PUT .*\/content\//.test(call)),
        [],
      ),
  ],
  [/^lock of (\d+) (\S+)$/, async (s, vmid, lock) => assert.equal(await lockOf(s, vmid), lock)],
  [/^no data destroyed$/, (s) => assert.deepEqual(s.rules.data.violations(), [])],
  [
    /^damaged guests (.+)$/,
    (s, vmids) => assert.equal(s.lab.storages.harmed.map(({ vmid }) => vmid).join(' ') || 'none', vmids),
  ],
  [
    /^mail \/(.+)\/$/,
    ({ mails }, pattern) =>
      assert.match(`${mails.at(-1)?.subject}\n${mails.at(-1)?.text}`, new RegExp(pattern ?? '', 's')),
  ],
  [/^decision of (\S+) is (.+)$/, (s, name, what) => assert.equal(s.state().told[`decision ${name}`], what)],
  [
    /^daily witness of (\S+) (online|unreachable|unclear)$/,
    (s, place, result) => assert.equal(s.state().pairChecks?.[place ?? '']?.witness.result, result),
  ],
  [/^plug (\S+) (on|off)$/, (s, node = '', power) => assert.equal(s.labs.of(node).plug(node), power)],
  [
    /^(\d+) mails of \/(.+)\/$/,
    ({ mails }, n, pattern = '') =>
      assert.equal(
        mails.filter(({ subject, text }) => new RegExp(pattern).test(`${subject}\n${text}`)).length,
        Number(n),
      ),
  ],
  [
    /^restored BACKUP\((\d+),(\d+)\)$/,
    (s, vmid, n) =>
      assert.equal(
        / (?:ostemplate|archive)=(\S+)/.exec(callsOf(s, ' (ostemplate|archive)=').at(-1) ?? '')?.[1],
        s.backup(Number(vmid), Number(n)),
      ),
  ],
  [
    /^notes of guest (\d+) \/(.+)\/$/,
    async (s, vmid = '', pattern = '') =>
      assert.match(Notes.parse(await configOf(s, vmid)).data.description, new RegExp(pattern, 's')),
  ],
  [/^no mail$/, ({ mails }) => assert.deepEqual(mails, [])],
  [/^said \/(.+)\/$/, (s, pattern) => assert.match(s.log.recent(), new RegExp(pattern ?? ''))],
  [/^not said \/(.+)\/$/, (s, pattern) => assert.doesNotMatch(s.log.recent(), new RegExp(pattern ?? ''))],
  [
    /^failures (\S+) (\d+)$/,
    (s, name, n) => assert.equal(s.state().containers[name ?? '']?.failures, Number(n)),
  ],
  [
    /^recorded (\S+) as (\d+) on (\S+)$/,
    (s, name = '', vmid, node) => {
      const current = s.state().containers[name]?.current;
      assert.deepEqual([current?.vmid, current?.node], [Number(vmid), node]);
    },
  ],
  [
    /^verdict of (\S+) (\S+)$/,
    (s, name = '', kind) => assert.equal(s.state().containers[name]?.verdict?.kind, kind),
  ],
  [
    /^alert for (\S+)$/,
    (s, name) => assert.equal(typeof s.state().needs[`container ${name}`]?.toldAt, 'number'),
  ],
  [/^no error of (\S+)$/, (s, name) => assert.equal(s.state().containers[name ?? '']?.error ?? null, null)],
  [/^error of (\S+)$/, (s, name) => assert.notEqual(s.state().containers[name ?? '']?.error ?? null, null)],
  [
    /^(\d+) protected backups$/,
    async (s, n) => assert.equal((await protectedBackups(s)).used.length, Number(n)),
  ],
  [/^(\d+) backups kept$/, async (s, n) => assert.equal((await protectedBackups(s)).kept.length, Number(n))],
  [
    /^notes of BACKUP\((\d+),(\d+)\) with \/(.+)\/$/,
    (s, vmid, n, pattern) =>
      assert.match(s.lab.storages.notesOf(s.backup(Number(vmid), Number(n))), new RegExp(pattern ?? '', 's')),
  ],
  [
    /^two copies for (\w+) to (\w+)$/,
    (s, least, most) => together(s, parseDuration(least), parseDuration(most)),
  ],
  [
    /^(\d+) backups of (\d+)$/,
    (s, n, vmid) =>
      assert.equal(s.lab.status().backups.filter((b) => b.vmid === Number(vmid)).length, Number(n)),
  ],
];

export async function expectation(stage: Stage, text: string): Promise<void> {
  for (const [pattern, check] of checks) {
    const match = pattern.exec(text);
    if (match === null) continue;
    await check(stage, ...match.slice(1).map((group) => group ?? ''));
    return;
  }
  throw new Error(`no such expectation: ${text}`);
}

/** Checks how long two copies have run at the same time in total, and that they no longer do. */
function together({ labs }: Stage, least: number, most: number): void {
  const violations = labs.all.flatMap((lab) => lab.violations);
  assert.ok(
    violations.every((v) => v.until !== null),
    'two copies are still running',
  );
  const ms = violations.reduce((sum, v) => sum + (v.until ?? v.at) - v.at, 0);
  assert.ok(ms >= least && ms <= most, `two copies ran at the same time for ${ms} ms`);
}

function nodesOf({ labs }: Stage, name = ''): string[] {
  return labs
    .running()
    .filter((copy) => copy.hostname === name)
    .map((copy) => copy.node);
}

function guest({ labs }: Stage, which = '') {
  const [vmid, node] = which.split('@');
  return labs.containers().find((c) => c.vmid === Number(vmid) && (node ?? c.node) === c.node);
}

const Locked = z.object({ data: z.object({ lock: z.string().default('none') }) });

async function lockOf(stage: Stage, which = ''): Promise<string> {
  return Locked.parse(await configOf(stage, which)).data.lock;
}

async function configOf(stage: Stage, which: string): Promise<unknown> {
  const one = guest(stage, which);
  assert.ok(one !== undefined, `there is no guest ${which}`);
  const body = await stage.run(stage.labs.of(one.node).admin('GET', guestPath(one.node, one, 'config'), []));
  return JSON.parse(body);
}

const Disks = z.object({ data: z.object({ rootfs: z.string().optional(), scsi0: z.string().optional() }) });

async function rootDiskOf(stage: Stage, which = ''): Promise<string> {
  const { rootfs, scsi0 } = Disks.parse(await configOf(stage, which)).data;
  return rootfs ?? scsi0 ?? '';
}

const Notes = z.object({ data: z.object({ description: z.string().default('') }) });

function callsOf({ labs }: Stage, pattern = ''): string[] {
  return labs.calls.filter((call) => new RegExp(pattern).test(call));
}

const Content = z.object({
  data: z.array(z.looseObject({ volid: z.string(), protected: z.number().optional() })),
});

/** The protected backups. `kept`: those that some runner's state protects because they are from before an outage; `used`: the others. */
async function protectedBackups(stage: Stage): Promise<{ used: string[]; kept: string[] }> {
  const node = stage.labs.nodes().find((n) => n.api && n.quorate)?.name ?? '';
  const lab = stage.labs.of(node);
  const body = await stage.run(lab.admin('GET', `/nodes/${node}/storage/${lab.backupStorage}/content`, []));
  const found = Content.parse(JSON.parse(body)).data.flatMap((one) =>
    one.protected === 1 ? [one.volid] : [],
  );
  const noted = stage.machines
    .states(stage.who)
    .flatMap(({ containers }) => Object.values(containers).flatMap((one) => one.kept ?? []))
    .map(({ volid }) => archiveOf(volid));
  const isKept = (volid: string): boolean => noted.includes(archiveOf(volid));
  return { used: found.filter((one) => !isKept(one)), kept: found.filter(isKept) };
}
