/** The facts from which tell/notify/facts/catalogue.ts words a notification. Each family of kinds has its own. */

import * as z from 'zod';
import { CONDITION_KINDS } from './conditions.ts';

const number = z.number().optional();
const text = z.string().optional();
const flag = z.boolean().optional();
const names = z.array(z.string()).optional();

const Common = z.object({
  /** A cluster, a host, a node or a storage. A `cluster/` before it is not shown. */
  name: text,
  /** Default: the guest of the notice. */
  guests: names,
  /** The parts of the stored text and title that only `status` and the log show, mostly because these facts repeat them. */
  omitted: names,
  /** For a reminder: when the condition began. */
  since: number,
  /** Absent: the condition is present, or this is an event. `ended`: like `resolved`, but other trouble remains. */
  state: z.enum(['unknown', 'past', 'resolved', 'ended']).optional(),
  /** For an all-clear: its alert was urgent, and what has taken the place of that alert. */
  wasUrgent: z.literal(true).optional(),
  endedBy: z.enum(['failover', 'warning']).optional(),
});

/** What ProxWarden does about an outage without an operator. */
const recovery = z.enum(['failover', 'restart', 'tried', 'wait']).optional();
/** The data that a failover has lost or would lose, and when its backup was created. */
const loss = { lostMs: number, backupAt: number };
/** A figure is an upper limit, since the start of the outage or the newest backup was not seen. */
const isUpTo = flag;
/** For the return of a node: when it was last reported as absent. */
const absentAt = number;

const Outage = Common.extend({
  kind: z.enum(['down', 'still-down', 'denied', 'unproven', 'failover-started']),
  downSince: number,
  recovery,
  /** When ProxWarden expects to be done, or to end its wait. */
  dueAt: number,
});

const FailedNode = Common.extend({
  kind: z.enum(['node-down', 'node-shut-down']),
  /** Its further guests, which have no alert yet. */
  others: names,
  /** The gate that prevents a failover. */
  obstacle: text,
  ...loss,
  isUpTo,
});

/** `name` is the kind of the operation. */
const Setback = Common.extend({
  kind: z.enum(['cancelled', 'no-help', 'failed']),
  downSince: number,
  recovery,
  /** A move has failed, and was rolled back. */
  obstacle: z.literal('failure').optional(),
});

const Recovery = Common.extend({ kind: z.literal('up'), downSince: number, downMs: number, isUpTo });

/** `name` is the node that has failed. */
const Arrival = Common.extend({
  kind: z.enum(['up-again', 'unverified', 'moved', 'failed-back']),
  /** The node on which the guests now are, and a guest's new copy: `CT 1000101`. */
  to: text,
  copy: text,
  /** The volid of the archive with the changes that a failover has lost. */
  archive: text,
  downMs: number,
  ...loss,
  isUpTo,
  /** The guests that are still on their way, and when the last is expected. */
  pending: names,
  dueAt: number,
});

const NodeReturn = Common.extend({
  kind: z.enum(['node-back', 'old-copy-kept']),
  absentAt,
  /** A guest's old copy there, and whether it has the changes that a failover has lost. */
  copy: text,
  hasLostChanges: flag,
  /** The estimated downtime of the advised failback. */
  failbackMs: number,
});

/** `isKnownOutage`: only stand-alone nodes are missing, whose failure was reported with their guests. */
const LostSight = Common.extend({ kind: z.enum(['sight', 'unreachable']), isKnownOutage: flag, absentAt });

/** `obstacle` is the finding of the daily check. */
const Risk = Common.extend({ kind: z.enum(['ahead', 'no-failover', 'obstacle']), obstacle: text });

/** `hasResponded`: the node of a request from the phone has responded since. */
const Request = Common.extend({ kind: z.literal('request'), hasResponded: flag });

const Plain = Common.extend({
  kind: z.enum([
    ...CONDITION_KINDS,
    'sick-node',
    'awaits-confirmation',
    'awaits-node',
    'maybe-down',
    'runs-twice',
    'two-versions',
    'stopped',
    'unprotected',
    'no-quorum',
    'state-damaged',
    'upgrade-outdated',
    'no-cluster-fs',
    'no-api',
    'impaired',
    'reset-with-qdevice',
    'certificate',
    'inventory-missing',
    'fixed',
    'without-node',
    'not-moved',
    'not-moved-back',
    'started',
    'old-copy-stopped',
    'old-copies',
    'old-archives',
    'restarted',
    'corrected',
    'tidied',
    'gap',
  ]),
});

/** Some conditions are also in a family with further facts, which therefore comes first. */
const Family = z.union([
  Outage,
  FailedNode,
  Setback,
  Recovery,
  Arrival,
  NodeReturn,
  LostSight,
  Risk,
  Request,
  Plain,
]);
type Family = z.infer<typeof Family>;

type KeyOf<T> = T extends unknown ? keyof T : never;
type Exclusive<T> = T extends unknown ? T & { [K in Exclude<KeyOf<Family>, keyof T>]?: undefined } : never;
/** A fact of another family can be read, and is undefined. */
export type About = Exclusive<Family>;
export type Kind = About['kind'];
type Fact = keyof About;
/** The facts of all families side by side. */
export type AnyFacts = { [K in Fact]?: About[K] };

const About: z.ZodType<About> = Family;

/** Replaces facts, for code that handles several families. Those that the kind does not have are left out. */
export function withFacts(about: About, facts: AnyFacts): About {
  return About.safeParse({ ...about, ...facts }).data ?? about;
}

/** No decision reads these, so invalid ones and unknown kinds are ignored, and the stored title is shown. */
export const StoredAbout = About.optional().catch(undefined);
