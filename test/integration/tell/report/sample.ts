/** A report of a small company's cluster: mostly healthy, with some problems and some hostile text. */

import { decide } from '../../../../lib/decide/decide.ts';
import { buildReport } from '../../../../lib/features/report/tell/build-report.ts';
import type { Report, ReportInput } from '../../../../lib/features/report/tell/model.ts';
import type { Operation } from '../../../../lib/model/operation.ts';
import { emptyGuestState } from '../../../../lib/model/state/empty-state.ts';
import { draftOperation, elsewhere } from '../../../support/state/fixtures.ts';
import { healthyInventory, runDoctor, type DoctorSetup } from '../../doctor/run-doctor.ts';
import { loadFrom } from './load.ts';
import { daysUpTo, eventsUpTo } from './past.ts';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
export const HOSTILE = `</p><script>alert("x")</script><img src=x onerror='y'> & \u202Etxt \u001b[31m @all | **b**`;
const NAMES = ['dns', 'database', 'web', 'mail', 'git', 'photos', 'vpn'];

/** Injects the problems: web fails, mail's backup is old, git has no fence device, photos is only observed, vpn needs confirmation. */
function plant(setup: DoctorSetup): void {
  const text = healthyInventory()
    .replaceAll(/ct(\d)/g, (_, n: string) => NAMES[Number(n) - 1] ?? '')
    .replace(/ {2}pve5:\n[\s\S]*? {2}pve6:/, '  pve5: { fence: [] }\n  pve6:')
    .replace('photos:\n', 'photos:\n    mode: observe\n')
    .replace('vpn:\n', 'vpn:\n    failover: { auto: false }\n');
  setup.files = { 'home.yaml': text };
  setup.world = {
    ...setup.world,
    backups: (setup.world.backups ?? []).map((b) => (b.vmid === 104 ? { ...b, ageSeconds: 40 * 3600 } : b)),
  };
  setup.network.forced.set('10.0.0.103:80', 'nothing');
}

/** The input of the sample. Tests may change it before they build a report. */
export async function sampleInput(): Promise<ReportInput> {
  let text = '';
  const { facts, diagnosis } = await runDoctor((setup) => {
    plant(setup);
    text = setup.files['home.yaml'] ?? '';
  });
  const inventory = loadFrom(text);
  const now = facts.at;
  const state = { ...structuredClone(facts.state), lastRunAt: now - 20_000 };
  for (const d of decide({
    inventory,
    observation: facts.observation,
    state,
    now,
    busy: new Map(),
    pendingCopies: [],
  }))
    state.containers[d.container] = {
      ...emptyGuestState(),
      verdict: d.verdict,
      current: d.current,
      failures: d.verdict.kind === 'unhealthy' ? 2 : 0,
    };
  const database = state.containers['database'];
  if (database?.current != null) {
    database.lastFailoverAt = now - 5 * DAY;
    database.current = { ...database.current, epoch: 1, phase: 'live', vmid: 1000102 };
  }
  const git = state.containers['git'];
  if (git !== undefined)
    git.error = { at: now - 2 * HOUR, operation: 'op-20261122T100000-0a1b2c', reason: `verify: ${HOSTILE}` };
  return {
    inventory,
    state,
    looked: { facts, diagnosis },
    last: facts.observation,
    ...daysUpTo(NAMES, now),
    events: eventsUpTo(now),
    operations: operationsUpTo(now),
    running: [],
    problems: [],
    now,
  };
}

export async function sampleReport(): Promise<Report> {
  return buildReport(await sampleInput());
}

function operationsUpTo(now: number): Operation[] {
  const step = (
    name: string,
    startedAt: number,
    ms: number,
    note: string,
    status: 'done' | 'failed' = 'done',
  ) => ({
    name,
    status,
    startedAt,
    endedAt: startedAt + ms,
    note,
    task: null,
  });
  const made = (id: string, container: string, agoMs: number, more: Partial<Operation>): Operation => ({
    ...draftOperation(id, container, now - agoMs),
    lease: { ...elsewhere, heartbeatAt: now },
    ...more,
  });
  const failed = now - 5 * DAY;
  const { data } = draftOperation('x', 'x');
  return [
    made('op-20261117T120000-a1b2c3', 'database', 5 * DAY, {
      status: 'done',
      endedAt: failed + 96_000,
      reason: 'unhealthy 3/3: node pve2 is offline; tcp 10.0.0.102:80: no answer',
      steps: [
        step('prove', failed, 6_000, 'P3: the plug of pve2 reads off'),
        step('restore', failed + 6_000, 71_000, 'nas:backup/vzdump-lxc-102.tar.zst on pve3 as CT 1000102'),
        step('start', failed + 77_000, 3_000, 'CT 1000102 runs on pve3'),
        step('verify', failed + 80_000, 16_000, '1 of 1 probes pass'),
      ],
      data: {
        ...data,
        detectedAt: failed - 3 * MINUTE,
        verifiedAt: failed + 96_000,
        backupAt: failed - 7 * HOUR,
      },
    }),
    made('op-20261121T030000-b2c3d4', 'mail', DAY, {
      kind: 'backup',
      status: 'failed',
      endedAt: now - DAY + 4_000,
      reason: 'asked for by a person',
      steps: [step('backup', now - DAY, 4_000, `nas: ${HOSTILE}`, 'failed')],
    }),
    made('op-20261122T100000-0a1b2c', 'git', 2 * HOUR, {
      status: 'error',
      endedAt: now - 2 * HOUR + 9 * MINUTE,
      reason: 'unhealthy 3/3: http://10.0.0.105/: 502',
      steps: [
        step('restore', now - 2 * HOUR, 5 * MINUTE, 'restored on pve6'),
        step('verify', now - 2 * HOUR + 5 * MINUTE, 2 * MINUTE, HOSTILE, 'failed'),
      ],
    }),
    made('op-20261122T115900-c3d4e5', 'web', MINUTE, {
      kind: 'restart',
      status: 'running',
      reason: 'unhealthy 2/3',
      steps: [],
    }),
  ];
}
