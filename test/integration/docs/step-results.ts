/** The JSON that the five steps print. Its titles and descriptions become docs/reference/json.md. */

import * as z from 'zod';

export const guest = {
  guest: z.string().describe("The guest's name in the inventory."),
  container: z.string().describe('The same as `guest`, also for a VM.'),
};
export const type = z.literal('qemu').optional().describe('Only for a VM.');
const volid = z.string().describe("The backup's volume ID.");
const operation = z.string().describe('The ID for `history --operation`.');
export const next = z.string().optional().describe('The next step for an operator.');
export const remedies = z
  .array(z.unknown())
  .optional()
  .describe('The steps in `next` that do harm if they are wrong, as in a notification’s `items`.');
export const paused = z
  .looseObject({})
  .nullable()
  .describe('The pause, with `since`, `until`, `by` and `reason`.');
const HEALTH = ['healthy', 'unhealthy', 'stopped-by-hand', 'inconclusive'] as const;

/** The ISO form that accompanies a time has no row in the page. */
export const iso = z.iso.datetime();
export const time = (meaning: string): z.ZodNumber =>
  z.number().meta({ title: 'time', description: meaning });

const Check = z
  .looseObject({
    probe: z.string().describe('The check, such as `tcp 10.0.0.53:53`.'),
    ok: z.boolean().describe('Whether it has passed.'),
    answered: z.boolean().describe('Whether anything has responded, even with a refusal.'),
    latencyMs: z.number().nullable().describe('The response time.'),
    reason: z.string().describe('The result as text.'),
    attempts: z.number().describe('The number of attempts.'),
  })
  .meta({ title: 'check result' });

export const Health = z
  .strictObject({
    ...guest,
    type,
    mode: z.enum(['protect', 'observe']).describe("The guest's mode in the inventory."),
    verdict: z.enum([...HEALTH, 'unknown']).describe('Its health.'),
    failures: z.string().describe('The count and its threshold, such as `1/3`.'),
    where: z.string().describe('The node and vmid of its current copy.'),
    latencyMs: z.number().nullable().describe('The response time of its slowest check.'),
    cooldownUntil: time('The end of the cooldown after its last failover.').nullable(),
    cooldownUntilIso: iso.optional(),
    failoversWithinDay: z.number().describe('Its automatic failovers within 24 hours.'),
    maintenance: z.string().nullable().describe('The maintenance of the guest or its node.'),
    error: z.looseObject({}).nullable().describe('Its error state, with `at`, `reason` and `operation`.'),
    detail: z.string().describe('The reason for its health.'),
  })
  .meta({ title: 'guest health' });

const Copy = z
  .looseObject({
    cluster: z.string().describe("The copy's cluster."),
    node: z.string().describe('Its node.'),
    vmid: z.number().describe('Its vmid.'),
    type,
  })
  .meta({ title: 'copy' });

export const Action = z
  .looseObject({
    ...guest,
    mode: z.enum(['automatic', 'by-hand', 'planned']).describe('How the failover was requested.'),
    from: Copy.describe('The copy that is replaced.'),
    target: z.looseObject({}).describe('The `cluster` and `node` of the new copy.'),
    vmid: z.number().describe('The vmid of the new copy.'),
    volid: z.string().nullable().describe('The backup to restore; null if a new one is created first.'),
    backupAt: time('The time of that backup.').nullable(),
    backupAtIso: iso.optional(),
    sourceAlive: z.boolean().describe("Whether the old copy's node responds."),
    fence: z.array(z.string()).describe('The nodes that are powered off first.'),
  })
  .meta({ title: 'action' });

const Precondition = z
  .strictObject({
    gate: z.string().describe("The precondition's name, such as `backup`."),
    ok: z.boolean().describe('Whether it is met.'),
    evidence: z.string().describe('What was found.'),
    remedy: z.string().nullable().describe('What to do if it is not met.'),
    flip: z.string().nullable().describe('The same as `remedy`.'),
    level: z.number().optional().describe('The proof: 0 unknown, 1 unreachable, 2 stopped, 3 fenced.'),
    waits: z.literal(true).optional().describe('It will be met without an operator.'),
    confirms: z.string().optional().describe('The node that an operator can confirm as off to meet it.'),
  })
  .meta({ title: 'precondition' });

const Decision = z
  .strictObject({
    ...guest,
    kind: z.enum(['none', 'wait', 'start', 'restart', 'failover', 'blocked']).describe('What is to be done.'),
    why: z.string().describe('The action or the obstacle as text.'),
    verdict: z.looseObject({ kind: z.enum(HEALTH) }).describe("The guest's health, as `kind` and `reason`."),
    current: Copy.nullable().describe("The guest's current copy."),
    gates: z.array(Precondition).describe('The preconditions that were checked, in order.'),
    rejected: z.array(z.looseObject({})).describe('Rejected nodes and backups, as `what` and `why`.'),
    action: Action.nullable().describe('The details of a failover.'),
  })
  .meta({ title: 'decision' });

const savedPlan = {
  plan: z.string().optional().describe('The ID for `--plan`, if there is an action.'),
  expiresAt: time('When the plan expires.').optional(),
  expiresAtIso: iso.optional(),
};

const Moved = z
  .strictObject({
    ...guest,
    operation,
    status: z
      .enum(['done', 'cancelled', 'failed', 'error', 'running'])
      .describe('The result. The next run resumes a `running` operation.'),
    text: z.string().describe('The result as text.'),
    next,
    remedies,
  })
  .meta({ title: 'operation' });

const Skipped = z
  .strictObject({ ...guest, text: z.string().describe('Why it was not moved.'), next, remedies })
  .meta({ title: 'skipped guest' });

/** By heading. A list has one entry for each guest or backup. */
export const RESULTS = {
  check: z.strictObject({
    at: time('The time of the poll.'),
    atIso: iso,
    paused,
    containers: z.array(Health).describe('The guests, of both kinds.'),
    canaries: z.array(Check).describe('The results of the canaries.'),
    probes: z.record(z.string(), z.array(Check)).describe('The results of the checks, by guest.'),
    problems: z.array(z.string()).describe('Problems of the clusters, such as a missing quorum.'),
    endpoints: z.array(z.string()).describe('Problems of single API endpoints.'),
  }),
  decide: z.strictObject({
    plan: z.string().nullable().describe('The ID for `failover --plan`; null if there is no action.'),
    expiresAt: time('When the plan expires.').nullable(),
    expiresAtIso: iso.optional(),
    decisions: z.array(Decision).describe('One for each guest.'),
  }),
  backup: z.array(z.strictObject({ ...guest, volid })),
  'backup --dry-run': z.array(z.strictObject({ ...guest, text: z.string().describe('What would be done.') })),
  'backup list': z.array(
    z.strictObject({
      ...guest,
      volid,
      at: time('When the backup was created.'),
      atIso: iso,
      size: z.number().describe('Its size in bytes.'),
      of: z.enum(['current', 'retired', 'foreign', 'unknown']).describe('The copy that was backed up.'),
      epoch: z.number().nullable().describe("That copy's number in the guest's lineage."),
      byProxwarden: z.boolean().describe('Whether ProxWarden has created it.'),
      notes: z.string().describe('Its notes.'),
      verification: z.string().nullable().describe('The result of its verification on a backup server.'),
      protected: z.boolean().describe('Whether it is protected from pruning.'),
      encrypted: z
        .string()
        .nullable()
        .describe("Its key's fingerprint, or `1`; null if it is not encrypted."),
      unfinished: z.boolean().describe('Whether it is incomplete.'),
      damaged: z.boolean().describe('Whether restores of it have failed partway.'),
      use: z.boolean().describe('Whether a failover would use it now.'),
      verdict: z.string().describe('`would be used`, or the reason against it.'),
    }),
  ),
  'backup prune': z.array(
    z.strictObject({
      ...guest,
      volid,
      at: time('When the backup was created.'),
      atIso: iso,
      size: z.number().describe('Its size in bytes.'),
      remove: z.boolean().describe('Whether `backup.keep` removes it.'),
      why: z.string().describe('The reason.'),
      removed: z.boolean().describe('Whether it has been removed.'),
    }),
  ),
  'backup protect': z.strictObject({
    ...guest,
    volid,
    action: z.enum(['protect', 'unprotect']).describe('The action on the command line.'),
    dryRun: z.boolean().describe('Whether this was a dry run.'),
  }),
  restore: z.strictObject({
    ...guest,
    volid,
    cluster: z.string().describe("The copy's cluster."),
    node: z.string().describe('Its node.'),
    vmid: z.number().describe('Its vmid.'),
    started: z.boolean().describe('Whether it was started.'),
    dryRun: z.boolean().describe('Whether this was a dry run.'),
  }),
  'failover of one guest': z.strictObject({
    operation,
    status: z.literal('done').describe('Any other result is an error on stderr.'),
    text: z.string().describe('The result as text.'),
    followUp: z
      .string()
      .optional()
      .describe('The part of `text` that is left for an operator: a repair, or an optional step.'),
    next,
    remedies,
    isDown: z.literal(true).optional().describe('The copy has passed its checks, and has stopped since.'),
  }),
  'failover of several guests or a node': z.strictObject({
    operations: z.array(Moved).describe('The operations that were started.'),
    left: z.array(Skipped).describe('The guests without an operation.'),
  }),
  'failover --dry-run': z.strictObject({
    decisions: z.array(Decision).describe('One for each guest.'),
    ...savedPlan,
  }),
} as const;

/** What `failover` prints in place of its result for a single guest. The page describes it in a sentence. */
export const SingleDecision = Decision.extend(savedPlan);
