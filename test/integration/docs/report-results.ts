/** The JSON of `status`, `audit` and `doctor`. Its titles and descriptions become docs/reference/json.md. */

import * as z from 'zod';
import { PROTECTIONS } from '../../../lib/tell/views/protection.ts';
import { Action, guest, Health, iso, next, paused, remedies, time, type } from './step-results.ts';

const cluster = z.string().describe('The cluster.');
const node = z.string().describe('The node.');
const commands = z.array(z.string()).describe('The commands to run, in order.');
const OUTCOMES = ['automatic', 'by-hand', 'nothing', 'blocked'] as const;
const worstLossMs = z.number().nullable().describe('The data loss just before the next scheduled backup.');

/** A list whose fields its meaning names. */
const list = (meaning: string): z.ZodType => z.array(z.looseObject({})).describe(meaning);
const object = z.looseObject({});

const GuestStatus = z
  .strictObject({
    protection: z
      .enum(PROTECTIONS)
      .describe(
        'The first that applies. `unwatched`: the runs are paused, fail, or are not scheduled. `no-backup`: its backup needs `--backup`. `unchecked`: it is up, but has no current prediction.',
      ),
    downSince: time('The start of its outage.').nullable(),
    downSinceIso: iso.optional(),
    ifNodeDies: z
      .enum(OUTCOMES)
      .nullable()
      .describe(
        'The `outcome` of a [consequence](#consequence) if its node fails; null without a current prediction.',
      ),
    lossMs: z
      .number()
      .nullable()
      .describe('The most data that it would then lose, if the backup jobs succeed.'),
    ...Health.shape,
  })
  .meta({ title: 'guest status' });

const NodeStatus = z
  .strictObject({
    cluster,
    node,
    state: z.enum(['online', 'offline', 'unknown']).describe('`unknown` if its cluster cannot be read.'),
    lacksQuorum: z.literal(true).optional().describe('It responds, but is outside the quorum.'),
    lastAnswerAt: time('Its last response.').nullable(),
    lastAnswerAtIso: iso.optional(),
    power: object.nullable().describe("Its fence's last reading, as `power`, `at` and `detail`."),
    switchedOffAt: time('When ProxWarden powered it off.').nullable(),
    switchedOffAtIso: iso.optional(),
    maintenance: z.string().nullable().describe('Its maintenance.'),
    containers: list('Its guests, as `guest` and `ifNodeDies`.'),
    others: z.number().nullable().describe('Its running guests that are not in the inventory.'),
    detail: z.string().describe('Remarks.'),
  })
  .meta({ title: 'node status' });

const RequiredAction = z
  .looseObject({
    guest: z.string().nullable().describe('The guest that it concerns.'),
    since: time('When it began.'),
    title: z.string().describe('The problem.'),
    text: z.string().describe('Its details.'),
    next,
    remedies,
  })
  .meta({ title: 'required action' });

const AuditedGuest = z
  .strictObject({
    ...guest,
    type,
    outcome: z
      .enum(['automatic', 'by-hand', 'stays-down'])
      .describe('`by-hand`: it recovers after `commands`.'),
    to: z.string().nullable().describe('The node on which it recovers.'),
    back: object.nullable().describe('The downtime in `ms`; unless `answers`, only until the guest runs.'),
    lostMs: z.number().nullable().describe('The data loss now.'),
    worstLossMs,
    measuredGapMs: z.number().nullable().describe('The longest time between its recent backups.'),
    lacks: z.array(z.string()).optional().describe('The settings that its copy would lack.'),
    standby: object.optional().describe('Its standby, with `lagMs`, `isUsed` and `isDependable`.'),
    autoRestart: z.literal(true).optional().describe('On an online node, it is restarted but not moved.'),
    why: z.string().nullable().describe('Why it does not recover automatically.'),
    commands,
    runOn: z.string().optional().describe('In a mutual pair, the node on which to run them.'),
    remedy: z.string().nullable().describe('What would let it recover.'),
  })
  .meta({ title: 'audited guest' });

const AuditedNode = z
  .strictObject({
    cluster,
    node,
    isDown: z.boolean().describe('Whether it is down already.'),
    containers: z.array(AuditedGuest).describe('Its protected guests, the worst outcome first.'),
    off: list('Its guests that were stopped manually, as `guest` and `why`.'),
    others: z.number().describe('The number of its running guests that are not protected.'),
    slowed: object.nullable().describe('Why guests would be delayed, as `text` and `fix`.'),
    alertsLost: object.optional().describe('Why no alert would arrive, as `text` and `fix`.'),
  })
  .meta({ title: 'audited node' });

const Change = z
  .strictObject({
    ...guest,
    cluster: cluster.nullable().describe("The guest's cluster."),
    node: node.nullable().describe('Its node; null if the entry selects no guest.'),
    kind: z.enum(['worse', 'better', 'new']).describe('How its protection changes.'),
    text: z.string().describe('The change as text.'),
  })
  .meta({ title: 'change' });

const Finding = z
  .strictObject({
    id: z.string().describe('Its [stable ID](commands.md#findings-of-doctor).'),
    level: z.enum(['fail', 'warn', 'note']).describe('Its severity.'),
    cluster: cluster.nullable().describe("The subject's cluster."),
    kind: z.string().describe('The kind of subject, such as `node`, or `container` for any guest.'),
    name: z.string().describe("The subject's name."),
    type,
    text: z.string().describe('What was found.'),
    fix: z.string().nullable().describe('What to do.'),
    commands,
    troubles: z
      .array(z.string())
      .optional()
      .describe('Errors that the commands may report, with their fixes.'),
  })
  .meta({ title: 'finding' });

const Consequence = z
  .strictObject({
    ...guest,
    event: z
      .enum(['node-dies', 'service-dies', 'node-cut-off', 'runner-cut-off'])
      .describe('The assumed failure.'),
    cluster,
    node,
    outcome: z
      .enum(OUTCOMES)
      .describe(
        '`by-hand`: it recovers after `commands`. `nothing`: no action is needed or allowed. `blocked`: no command helps.',
      ),
    restartedFirst: z.boolean().describe('Whether a restart is tried first.'),
    twoCopies: z.boolean().describe('Whether the original could keep running beside its copy.'),
    commands,
    blockedBy: object.nullable().describe('The [precondition](#precondition) that is not met.'),
    action: Action.nullable().describe('The details of the failover.'),
    backMs: z.number().nullable().describe('The downtime.'),
    worstLossMs,
    text: z.string().describe('The prediction as text.'),
  })
  .meta({ title: 'consequence' });

const checked = { at: time('The time of the check.'), atIso: iso };
const notVerified = list('What could not be checked, as `guest`, `key` and `text`.');

export const REPORTS = {
  status: z.strictObject({
    at: time('The time of the command.'),
    atIso: iso,
    summary: z.string().describe('The first line of the text.'),
    lastRunAt: time('The last run that counted failures.').nullable(),
    lastRunAtIso: iso.optional(),
    lookedAt: time('The last poll; 0 if none is recorded.'),
    lookedAtIso: iso,
    stale: z.boolean().describe('Whether that poll is too old.'),
    predictedAt: time('When the current prediction was made.').nullable(),
    predictedAtIso: iso.optional(),
    containers: z.array(GuestStatus).describe('The guests, of both kinds.'),
    nodes: z.array(NodeStatus).describe('The nodes.'),
    needs: z.array(RequiredAction).describe('What requires action.'),
    items: list('The same, as a notification’s [`items`](notifications.md#items).'),
    paused,
    maintenance: list('Each maintenance, with `kind`, `name` and the fields of a pause.'),
    operations: list(
      'The running and the last five ended operations, with `id`, `kind`, `guest` and `status`.',
    ),
    homeIsBack: list('The guests that can fail back, with `home`, and `failedAt` if they have failed there.'),
    leftInventory: list('Moved guests that have left the inventory, as `guest` and `text`.'),
    notCovered: list('Copies that a backup or replication job misses, as `guest` and `text`.'),
    keptArchives: list('The archives of replaced originals, as `guest` and `volid`.'),
    drilled: list('Failed test restores, or those of the named guests, as `guest` and `text`.'),
    standbys: list('The standbys, with `guest`, `lagMs` and `text`.'),
    limits: object.describe("The inventory's `limits`, and the failovers `withinHour`."),
    fenceConfirmed: object.describe('By `cluster/node`, the confirmation that it is off, as `at` and `by`.'),
    problems: z.array(z.string()).describe('The causes of exit code 1, such as a guest that runs twice.'),
    warnings: z.array(z.string()).describe('Problems that do not affect the exit code.'),
    revision: object.optional().describe('The commit that `sync` has applied.'),
  }),
  audit: z.strictObject({
    ...checked,
    nodes: z.array(AuditedNode).describe('What the failure of each node would cause.'),
    toLoseLess: list('Ways to reduce the data loss, as `text`, `fix` and `commands`.'),
    risks: list('Remaining risks, with the same fields.'),
    notVerified,
    unaudited: list('Entries that select no guest or the wrong one, as `name`, `text` and `fix`.').optional(),
  }),
  'audit --with': z.strictObject({ ...checked, changes: z.array(Change).describe('The worst first.') }),
  doctor: z.strictObject({
    ...checked,
    counts: object.describe('The number of findings, as `fail`, `warn` and `note`.'),
    findings: z.array(Finding).describe('The problems and notes.'),
    notVerified,
    subjects: list('Everything that was checked, as `cluster`, `kind`, `name`, `level` and `summary`.'),
    consequences: z.array(Consequence).describe('One for each guest and kind of failure.'),
  }),
};
