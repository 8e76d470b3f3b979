/** Words each kind of notification from its facts. A title says what the owner has lost or regained. Pure. */

import type { About, AnyFacts, Kind } from '../../../model/about.ts';
import type { ConditionKind } from '../../../model/conditions.ts';
import { proxwarden } from '../../../model/steps/actions.ts';
import { toRun } from '../../../model/steps/steps.ts';
import { advice, textOf, type Advice } from '../../../util/advice.ts';
import { getOwn } from '../../../util/lists.ts';
import { counted, listed } from '../../../util/text.ts';
import { formatMoment } from '../../../util/units.ts';
import {
  arrivalLines,
  downtimeLines,
  failbackCost,
  failbackLines,
  failoverCost,
  oldCopyLines,
} from './costs.ts';
import { RISKS } from './risks.ts';

/** A lock screen shows this much of a title. */
export const TITLE_MAX = 50;
/** The start of a title with good news. */
export const RESOLVED = 'Resolved: ';
/** The start of the title of an alert that ended before its delivery. */
export const EARLIER = 'Earlier: ';

interface Facts extends Omit<AnyFacts, 'guests' | 'name'> {
  /** `hass and web`, or `5 guests` where the names do not fit. */
  readonly guests: string;
  /** `its guest web`, or `5 guests`; empty: there are none. */
  readonly ownGuests: string;
  readonly name: string;
  /** Chooses the singular or the plural, by the number of guests. */
  readonly n: (one: string, several: string) => string;
  /** `is`, or `was` for what has ended. */
  readonly is: string;
}

interface Wording {
  readonly title: (facts: Facts) => string;
  /** The step for a notice that has none of its own. Without one, a warning or an alarm points to `status`. */
  readonly todo?: (facts: Facts) => Advice | null;
  /** What it costs, or what happens next: whole sentences. `each`: the facts of each guest. */
  readonly effect?: (facts: Facts, now: number, each: readonly About[]) => string | string[];
  /** The stored title is more exact, so the details begin with it. */
  readonly quotesTitle?: true;
  /** Several nodes share one title. */
  readonly joinsNodes?: true;
}

/** `over`: the title of the all-clear. Leave room for `RESOLVED`. */
type Alarm = Wording & { readonly over: (facts: Facts) => string };

export const SEE_STATUS = advice`${toRun(proxwarden('status'))} for the next step`;
const OF_DAILY_CHECK = {
  todo: () => advice`${toRun(proxwarden('doctor'))}, which shows the fix`,
  quotesTitle: true,
} as const;
/** For an operation that ProxWarden has begun during an outage, and that has not ended it. */
const DECIDES_AGAIN: Pick<Wording, 'todo' | 'effect'> = {
  todo: ({ recovery }) => (recovery === undefined ? SEE_STATUS : null),
  effect: ({ recovery }) =>
    recovery === undefined ? '' : 'If the outage lasts, ProxWarden acts again or alerts you.',
};
const IS_RECOVERED: Pick<Wording, 'todo' | 'effect'> = { ...DECIDES_AGAIN, effect: outlook };
const CHANGE: Wording = { title: ({ guests }) => `ProxWarden has made a change for ${guests}` };
const NOTHING = (): null => null;

const are = ({ guests, n, is, state }: Facts): string =>
  `${guests} ${n(is, state === 'past' ? 'were' : 'are')}`;
const nodesHave = ({ name }: Facts): string => `${name} ${name.includes(' ') ? 'have' : 'has'}`;
const needNoAction = ({ guests, n }: Facts): string => `${guests} ${n('requires', 'require')} no action`;
const nodeNeedsNoAction = ({ name }: Facts): string => `node ${name} requires no action`;
const inMaintenance = (facts: Facts): string => (facts.guests === '' ? `node ${facts.name} is` : are(facts));
const withGuests = ({ ownGuests }: Facts): string => (ownGuests === '' ? '' : `, with ${ownGuests}`);
const nodeIsDown = (facts: Facts): string => `${facts.name} ${facts.is} down${withGuests(facts)}`;
const onNode = ({ to }: Facts): string => (to === undefined ? '' : ` on ${to}`);

function namedRisk(facts: Facts): string | undefined {
  const [id = '', subject] = facts.obstacle?.split(' ') ?? [];
  return getOwn(RISKS, id)?.(facts.guests || 'your guests', subject);
}

/** One for each kind of condition. */
const ALARMS: Readonly<Record<ConditionKind, Alarm>> = {
  container: { title: ({ guests, n }) => `${guests} ${n('requires', 'require')} action`, over: needNoAction },
  down: {
    title: (facts) => (facts.name === '' ? `${are(facts)} down` : nodeIsDown(facts)),
    ...IS_RECOVERED,
    over: needNoAction,
  },
  again: { title: (facts) => `${are(facts)} failing repeatedly`, over: (facts) => `${are(facts)} stable` },
  duplicate: {
    title: ({ guests }) => `an unlisted guest runs with the MAC of ${guests}`,
    effect: () => 'Clients may reach either guest. ProxWarden stops neither.',
    over: ({ guests }) => `the MAC conflict of ${guests} has ended`,
  },
  slow: {
    title: (facts) => `${are(facts)} slow`,
    effect: ({ n }) =>
      `${n('It responds', 'They respond')} within 30 s, so ProxWarden restarts and moves nothing.`,
    over: needNoAction,
  },
  'stopped-by-hand': {
    title: ({ guests, n }) => `${guests} ${n('was', 'were')} stopped manually`,
    todo: ({ guests }) => `unless that is intended, start ${guests} in Proxmox VE`,
    over: needNoAction,
  },
  jobs: {
    title: ({ guests }) => `a job in Proxmox VE misses ${guests}`,
    over: ({ guests, n }) => `${guests} ${n('needs', 'need')} no job update`,
  },
  unsaved: {
    title: ({ guests, name, n }) =>
      guests === '' ? `${name} gets no backups` : `${guests} ${n('gets', 'get')} no backups`,
    over: ({ guests, name }) => `the backup of ${guests || name} needs no action`,
  },
  uncopied: {
    title: ({ guests }) => `the backup of ${guests} is not copied`,
    effect: () => 'A failover needs a backup on another node. It would use an older one, or be blocked.',
    over: ({ guests }) => `the backup of ${guests} needs no action`,
  },
  sight: {
    title: ({ state }) => `ProxWarden ${state === 'past' ? 'could not' : 'cannot'} monitor your guests`,
    todo: () => advice`${toRun(proxwarden('doctor'))} to find the cause`,
    over: ({ state }) => `ProxWarden is ${state === 'resolved' ? 'working normally' : 'monitoring again'}`,
  },
  stalled: {
    title: ({ name }) => `the statistics of ${name} have stopped`,
    over: ({ name }) => `${name} reports statistics again`,
  },
  split: {
    title: ({ name }) => `cluster ${name} is split`,
    over: ({ name }) => `cluster ${name} is no longer split`,
  },
  'boot order': {
    title: ({ name }) => `old copies of guests may start on ${name}`,
    over: ({ name }) => `the boot order of ${name} is safe`,
  },
  'boot-hold': {
    title: ({ name }) => `${name} does not start its guests`,
    over: ({ name }) => `the boot hold of ${name} has ended`,
  },
  replaced: {
    title: ({ name }) => `no guest can move to ${name}`,
    over: () => 'the inventory matches the nodes',
  },
  space: {
    title: ({ name }) => `${name} is almost full`,
    over: ({ name }) => `${name} has free space again`,
  },
  ahead: {
    ...OF_DAILY_CHECK,
    title: (facts) =>
      namedRisk(facts) ?? `the protection of ${facts.guests || 'your guests'} ${facts.is} at risk`,
    over: (facts) => {
      const risk = facts.state === 'resolved' ? undefined : namedRisk(facts);
      const which = facts.state === 'resolved' ? 'the' : 'one';
      return risk === undefined
        ? `${which} risk to ${facts.guests || 'your guests'} is gone`
        : `Fixed: ${risk}`;
    },
  },
  off: { title: ({ name }) => `${name} is powered off`, over: nodeNeedsNoAction },
  distrusted: {
    title: ({ name }) => `no automatic failover from ${name}`,
    over: ({ name }) => `${name}'s fence is no longer distrusted`,
  },
  reset: { title: ({ name, is }) => `${name} ${is} cut off from the cluster`, over: nodeNeedsNoAction },
  unarmed: {
    title: ({ name }) => `the watchdog would not fence ${name}`,
    over: ({ name }) => `the watchdog of ${name} requires no action`,
  },
  disarmed: {
    title: ({ name }) => `the watchdogs of ${name} are disarmed`,
    effect: () => 'Until they are armed, a failover that relies on them needs your confirmation.',
    over: () => 'the watchdogs are no longer disarmed',
  },
  'no-spare-vote': {
    title: () => 'rebooting a node now would reset the others',
    effect: () => 'No guest could be failed over then.',
    over: () => 'a reboot no longer resets other nodes',
  },
  'slow-polls': {
    title: ({ name }) => `the watchdogs of ${name} need faster polls`,
    over: () => 'the poll interval requires no action',
  },
  paused: {
    title: ({ name }) => `ProxWarden is paused${name === '' ? ', no guest is protected' : ` on ${name}`}`,
    over: () => 'ProxWarden is no longer paused',
  },
  maintenance: {
    title: (facts) => `${inMaintenance(facts)} in maintenance`,
    over: (facts) => `${inMaintenance(facts)} out of maintenance`,
  },
  'maintenance mode': {
    title: ({ name }) => `node ${name} is in maintenance mode`,
    over: ({ name }) => `node ${name} is out of maintenance mode`,
  },
  service: {
    title: ({ name }) => `ProxWarden has stopped on ${name}`,
    over: ({ name }) => `ProxWarden on ${name} requires no action`,
  },
  upgrade: {
    title: () => 'the upgrade of ProxWarden is unfinished',
    over: () => 'all nodes have the new ProxWarden',
  },
  run: {
    title: ({ name }) => `ProxWarden is failing on ${name}`,
    over: ({ name }) => `ProxWarden is working again on ${name}`,
  },
  sync: {
    title: ({ name }) => `the inventory sync has stopped on ${name}`,
    over: ({ name }) => `the sync on ${name} requires no action`,
  },
  inventory: { title: () => 'the inventory is invalid', over: () => 'the inventory is valid' },
};

/** More exact wordings of a condition. The all-clear is that of the condition, unless it has its own. */
const CAUSES = {
  'node-down': { title: nodeIsDown, effect: (facts, now, each) => failoverCost(each, now, facts.others) },
  'node-shut-down': {
    title: (facts) => `${facts.name} was shut down${withGuests(facts)}`,
    effect: ({ name, others }, now, each) => [
      failoverCost(each, now, others),
      `Before a reboot or shutdown, run ${textOf(proxwarden('maintenance', [], { node: name, for: '9h' }))} to avoid this alert.`,
    ],
  },
  'sick-node': { title: (facts) => `${are(facts)} down because of ${facts.name}` },
  'awaits-confirmation': { title: ({ name }) => `guests on ${name} wait for your confirmation` },
  'awaits-node': { title: ({ guests, name }) => `${guests} cannot start without ${name}` },
  'still-down': { title: (facts) => `${are(facts)} still down`, ...IS_RECOVERED },
  'maybe-down': { title: ({ guests }) => `${guests} may be down` },
  unproven: {
    title: ({ guests }) => `a check of ${guests} has never passed`,
    effect: () => 'The check may be wrong, so ProxWarden restarts and moves nothing for it.',
  },
  denied: {
    title: ({ guests }) => `a check of ${guests} is denied access`,
    effect: () => 'The server responds, so ProxWarden restarts and moves nothing for it.',
  },
  'runs-twice': { title: (facts) => `${are(facts)} running twice` },
  'two-versions': {
    title: ({ guests, state }) => `two versions of ${guests} ${state === 'past' ? 'existed' : 'exist'}`,
  },
  stopped: { title: (facts) => `${are(facts)} stopped` },
  unprotected: { title: (facts) => `${are(facts)} not protected` },
  'no-failover': {
    ...OF_DAILY_CHECK,
    title: (facts) => namedRisk(facts) ?? `${facts.guests} would not survive a node failure`,
    effect: (facts) =>
      namedRisk(facts) === undefined
        ? ''
        : `Until then, ${facts.n('it', 'they')} would not survive a node failure.`,
  },
  obstacle: {
    ...OF_DAILY_CHECK,
    title: (facts) => namedRisk(facts) ?? `${facts.guests} would not be failed over`,
    effect: (facts) =>
      namedRisk(facts) === undefined ? '' : `Until then, ${facts.n('it', 'they')} would not be failed over.`,
  },
  'no-quorum': {
    title: (facts) => `${facts.state === 'past' ? `${facts.name} had` : nodesHave(facts)} no quorum`,
    over: (facts) => `${nodesHave(facts)} quorum again`,
    joinsNodes: true,
  },
  'state-damaged': {
    title: ({ name }) =>
      name === ''
        ? 'ProxWarden has stopped, no guest is protected'
        : `ProxWarden has stopped, with ${name} offline`,
    over: () => 'ProxWarden is working again',
  },
  'upgrade-outdated': { title: ({ name }) => `${name} has missed a failover` },
  'no-cluster-fs': { title: ({ name }) => `/etc/pve is unavailable on ${name}` },
  unreachable: {
    title: ({ name, is, state }) =>
      `${name} ${name.includes(' ') ? (state === 'past' ? 'were' : 'are') : is} unreachable`,
    todo: ({ name }) => `check the power and network cable of ${name}`,
  },
  'no-api': {
    title: ({ name, state }) => `no API ${state === 'past' ? 'responded' : 'responds'} on ${name}`,
  },
  impaired: { title: () => 'ProxWarden may not be able to fail over' },
  'reset-with-qdevice': { title: ({ name }) => `${name} could start old copies of its guests` },
  certificate: { title: ({ name }) => `the certificate of ${name} has changed` },
  'inventory-missing': { title: () => 'the inventory is missing' },
} as const satisfies Record<string, Wording & Partial<Alarm>>;

const EVENTS = {
  up: { title: (facts) => `${are(facts)} up`, effect: (_, now, each) => downtimeLines(each, now) },
  fixed: { title: ({ guests }) => `the problem with ${guests} is gone` },
  'without-node': { title: ({ name }) => `the cluster works again, without ${name}` },
  'node-back': { title: ({ name }) => `${name} is back online`, effect: oldCopies },
  'failover-started': { title: (facts) => `${are(facts)} being failed over`, todo: NOTHING, effect: cause },
  'up-again': {
    title: (facts) => `${are(facts)} up again${facts.to === undefined ? '' : `, on ${facts.to}`}`,
    todo: NOTHING,
    effect: arrival,
  },
  unverified: {
    title: (facts) => `${are(facts)} running${onNode(facts)}, not verified`,
    todo: () => advice`${toRun(proxwarden('check'))} to see which check does not pass`,
    effect: (facts, now, each) => (facts.to === undefined ? '' : arrival(facts, now, each)),
  },
  'failed-back': {
    title: (facts) => `${are(facts)} back${onNode(facts) || ' home'}`,
    todo: NOTHING,
    effect: (facts, now, each) => [stillToCome(facts, now), ...failbackLines(each, now)],
  },
  moved: {
    title: ({ guests, n, to }) => `${guests} ${n('has', 'have')} moved${to === undefined ? '' : ` to ${to}`}`,
    todo: NOTHING,
    effect: arrival,
  },
  'not-moved': { title: ({ guests, n }) => `${guests} ${n('has', 'have')} not moved` },
  'not-moved-back': { title: ({ guests, n }) => `${guests} ${n('has', 'have')} not moved back` },
  started: { title: ({ guests, n }) => `${guests} ${n('has', 'have')} been started` },
  failed: { title: ({ guests, name }) => `the ${name} of ${guests} has FAILED` },
  cancelled: {
    title: ({ guests, name, obstacle }) =>
      `the ${name} of ${guests} ${obstacle === undefined ? 'was cancelled' : 'did not succeed'}`,
    ...DECIDES_AGAIN,
  },
  'no-help': { title: (facts) => `${are(facts)} still down after a ${facts.name}`, ...DECIDES_AGAIN },
  'old-copy-stopped': {
    title: ({ guests }) => `an old copy of ${guests} ran, and was stopped`,
    todo: NOTHING,
  },
  'old-copy-kept': {
    title: ({ guests, n }) => `the old ${n('copy', 'copies')} of ${guests} ${n('stays', 'stay')} stopped`,
    effect: oldCopies,
  },
  'old-copies': { title: ({ guests }) => `old copies of ${guests} still take up space` },
  'old-archives': {
    title: ({ guests }) => `archives of ${guests} still take up space`,
    effect: () =>
      'They may have the only copy of changes that a failover lost, which would then be gone for good.',
  },
  restarted: {
    title: (facts) => `${nodesHave(facts)} restarted unexpectedly`,
    effect: () => 'The cause is a power cut, or a reset by the watchdog for lack of quorum.',
    joinsNodes: true,
  },
  corrected: CHANGE,
  /** The change has only removed a leftover of ProxWarden. */
  tidied: CHANGE,
  request: { title: ({ name }) => name, todo: NOTHING },
  gap: { title: () => 'ProxWarden is running again after a gap' },
} as const satisfies Record<string, Wording>;

export const WORDINGS: Readonly<Record<Kind, Wording & Partial<Alarm>>> = { ...ALARMS, ...CAUSES, ...EVENTS };

/** A quick failover may be the first message about its outage. */
function cause({ name }: Facts): string {
  return name === '' ? '' : `Cause: ${name} went down.`;
}

function oldCopies({ guests, name }: Facts, _: number, each: readonly About[]): string[] {
  return guests === '' || name === '' ? [] : [failbackCost(each), ...oldCopyLines(each, name)];
}

function arrival(facts: Facts, now: number, each: readonly About[]): string[] {
  const [loss, ...guests] = arrivalLines(each, now);
  return [stillToCome(facts, now), `${cause(facts)} ${loss}`, ...guests];
}

function stillToCome({ pending = [], dueAt }: Facts, now: number): string {
  if (pending.length === 0) return '';
  const when = dueAt === undefined || dueAt < now ? '' : `, by about ${formatMoment(dueAt, now)}`;
  return `Still to come${when}: ${listed(pending)}.`;
}

function outlook({ recovery, dueAt, name, n }: Facts, now: number): string {
  if (recovery === undefined) return '';
  const [them, who] = [n('it', 'them'), name === '' ? n('it', 'them') : n('the guest', 'the guests')];
  const time = dueAt === undefined || dueAt < now ? null : `at about ${formatMoment(dueAt, now)}`;
  if (recovery === 'wait') {
    const when = time ?? 'after the wait that the details name';
    return name === ''
      ? `Unless ${n('it recovers', 'they recover')}, ProxWarden restarts or moves ${them} ${when}.`
      : `Unless ${name} returns, ProxWarden fails ${who} over ${when}.`;
  }
  const doing = {
    failover: `ProxWarden is failing ${who} over now`,
    restart: `ProxWarden is restarting ${who} now`,
    tried: `ProxWarden has tried to restart ${who}`,
  }[recovery];
  return time === null
    ? `${doing}. You are notified when ${n('it is', 'they are')} up, or if you must act.`
    : `${doing}. Expect ${them} back ${time}.`;
}

/** `most`: how many guests are named. */
function factsOf({ guests = [], name = '', ...about }: About, most = 6): Facts {
  const all = [...guests, ...(about.others ?? [])];
  const count = counted(all.length, 'guest');
  const own = `its ${all.length > 1 ? 'guests' : 'guest'} ${listed(all)}`;
  return {
    ...about,
    guests: most === 1 && all.length > 1 ? count : listed(all, most),
    ownGuests: all.length === 0 ? '' : all.length > most ? count : own,
    // Only `cluster/node` and `cluster/storage on node` contain a slash.
    name: name.slice(name.indexOf('/') + 1),
    n: (one, several) => (all.length > 1 ? several : one),
    is: about.state === 'past' ? 'was' : 'is',
  };
}

/** Names as many guests as fit into `room`. */
export function titleOf(about: About, room = TITLE_MAX): string {
  const [wording, { state }] = [WORDINGS[about.kind], about];
  const word = state === 'resolved' || state === 'ended' ? (wording.over ?? wording.title) : wording.title;
  const prefix = state === 'resolved' ? RESOLVED : state === 'past' ? EARLIER : '';
  const titleWith = (most: number): string => `${prefix}${word(factsOf(about, most))}`;
  return titleWith([6, 4, 3, 2].find((most) => titleWith(most).length <= room) ?? 1);
}

/** The step for a warning or an alarm that names none; null: ProxWarden handles it. */
export function defaultStep(about: About | undefined): Advice | null {
  const todo = about !== undefined && about.state === undefined ? WORDINGS[about.kind].todo : undefined;
  return about === undefined || todo === undefined ? SEE_STATUS : todo(factsOf(about));
}

/** The step for a notice that names no command anywhere. */
export function lastResort(about: About | undefined): Advice {
  const [guest, second] = about?.guests ?? [];
  return about?.kind === 'failed' && guest !== undefined && second === undefined
    ? advice`fix the cause, which ${proxwarden('history', guest)} shows; if ${guest} stays down, run ${proxwarden('failover', guest)}`
    : SEE_STATUS;
}

/** Empty unless the condition is known to be present, or has cost a downtime. */
export function effectOf(about: About, now: number, each: readonly About[]): string[] {
  const effect = about.state === undefined || about.kind === 'up' ? WORDINGS[about.kind].effect : undefined;
  return [effect?.(factsOf(about), now, each) ?? []].flat().flatMap((line) => line.trim() || []);
}

/** Undefined: the title of this warning of the daily check does not name its cause. */
export function riskOf(about: About): string | undefined {
  return namedRisk(factsOf(about));
}

export function joinsNodes({ kind }: About): boolean {
  return WORDINGS[kind].joinsNodes === true;
}

export function quotesTitle({ kind, state }: About): boolean {
  return WORDINGS[kind].quotesTitle === true && (state === undefined || state === 'unknown');
}
