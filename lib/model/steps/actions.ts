/** The commands of ProxWarden that advice may name, and what each costs if the advice is wrong. Pure. */

import type { Flags, Harm, Step } from '../../util/advice.ts';
import { getOwn } from '../../util/lists.ts';

interface FlagRule {
  readonly takesValue?: true;
  /** It replaces the harm of the action, and that of the flags above it. */
  readonly harm?: Harm;
  /** The command then takes only one guest. */
  readonly isForOne?: true;
}

interface ActionRule {
  readonly harm: Harm;
  /** One command does the work of several that differ only in their guests. */
  readonly takesSeveral?: true;
  readonly flags?: Readonly<Record<string, FlagRule>>;
}

const VALUE = { takesValue: true } as const;
const FOR_ONE = { takesValue: true, isForOne: true } as const;
const HARMLESS = { harm: 'none' } as const;

/** A test passes each action and each flag to the real parser. */
export const ACTIONS = {
  ack: { ...HARMLESS, flags: { 'forget-copy': { harm: 'lose-data' } } },
  adopt: { harm: 'lose-data', flags: { cluster: VALUE } },
  audit: HARMLESS,
  backup: HARMLESS,
  'backup list': HARMLESS,
  'backup unprotect': { harm: 'lose-data', flags: { volid: VALUE } },
  check: { ...HARMLESS, flags: { count: {} } },
  'check-and-failover': HARMLESS,
  cleanup: {
    harm: 'lose-data',
    takesSeveral: true,
    flags: { now: {}, backups: {}, vmid: FOR_ONE, 'dry-run': HARMLESS },
  },
  decide: { ...HARMLESS, flags: { explain: {} } },
  doctor: HARMLESS,
  drill: { ...HARMLESS, flags: { all: {} } },
  failback: {
    ...HARMLESS,
    takesSeveral: true,
    flags: {
      node: VALUE,
      'original-vmid': {},
      'keep-original': {},
      'accept-loss': { ...VALUE, harm: 'lose-data' },
    },
  },
  failover: {
    ...HARMLESS,
    takesSeveral: true,
    flags: {
      planned: {},
      to: VALUE,
      resume: FOR_ONE,
      'despite-pause': {},
      'approve-settings': { ...FOR_ONE, harm: 'accept-risk' },
      backup: { ...FOR_ONE, harm: 'lose-data' },
      'accept-data-loss': { ...VALUE, harm: 'lose-data' },
      node: { ...VALUE, harm: 'fail-over' },
      'despite-power': {},
      'confirm-off': { ...VALUE, harm: 'confirm-off' },
    },
  },
  'fence arm': HARMLESS,
  'fence confirm': { harm: 'confirm-off', flags: { 'despite-power': {} } },
  'fence disarm': { harm: 'disarm', flags: { yes: VALUE } },
  'fence off': { harm: 'power-off', flags: { yes: VALUE } },
  // The node starts its old copies, unless ProxWarden prevents that in time.
  'fence on': { harm: 'second-copy', flags: { yes: VALUE, force: {}, 'keep-power': {} } },
  'fence status': HARMLESS,
  forget: { harm: 'second-copy' },
  history: HARMLESS,
  init: {
    ...HARMLESS,
    flags: {
      add: VALUE,
      auto: {},
      'boot-hold': {},
      cluster: VALUE,
      'keep-shares': {},
      'new-token': {},
      print: {},
      rights: {},
      'root-shell': {},
      watchdog: {},
    },
  },
  install: { ...HARMLESS, flags: { 'all-nodes': {}, every: VALUE, sync: {}, 'sync=false': {} } },
  maintenance: { ...HARMLESS, flags: { node: VALUE, for: VALUE } },
  'maintenance end': { ...HARMLESS, flags: { node: VALUE } },
  'notify status': HARMLESS,
  'notify test': HARMLESS,
  pause: HARMLESS,
  reconcile: { ...HARMLESS, flags: { disks: {}, 'end-hold': { harm: 'second-copy' } } },
  rehearse: { harm: 'power-off' },
  restore: {
    ...HARMLESS,
    flags: {
      vmid: VALUE,
      backup: VALUE,
      to: VALUE,
      'approve-settings': { ...VALUE, harm: 'accept-risk' },
      start: { harm: 'lose-data' },
    },
  },
  'standby drop': { harm: 'lose-data' },
  status: HARMLESS,
  sync: HARMLESS,
  uninstall: { harm: 'accept-risk', flags: { watchdog: {} } },
  unpause: HARMLESS,
  validate: { ...HARMLESS, flags: { against: VALUE } },
} as const satisfies Record<string, ActionRule>;

export type Action = keyof typeof ACTIONS;

type Word = string | number;
type RulesOf<A extends Action> = (typeof ACTIONS)[A] extends { flags: infer Rules } ? Rules : unknown;

/** A flag that is false or undefined is left out. */
export type FlagsOf<A extends Action> = {
  readonly [Name in keyof RulesOf<A>]?:
    | (RulesOf<A>[Name] extends typeof VALUE ? Word | readonly Word[] : boolean)
    | undefined;
};

/** `names`: its guests, or whatever else the action takes. */
export function proxwarden<A extends Action>(
  action: A,
  names: Word | readonly Word[] = [],
  flags: FlagsOf<A> = {},
): Step {
  return actionStep(action, wordsOf(names), valuesOf(flags));
}

/** The step with further flags. A shell line stays as it is. */
export function withFlags(step: Step, flags: FlagsOf<'failover'>): Step {
  return 'action' in step
    ? { ...step, ...actionStep(step.action, step.names, { ...step.flags, ...valuesOf(flags) }) }
    : step;
}

function actionStep(action: string, names: readonly string[], flags: Flags): Step {
  const { harm = 'none', flags: rules = {} } = getOwn<ActionRule>(ACTIONS, action) ?? {};
  const harms = Object.entries(rules).flatMap(([name, rule]) => (name in flags ? (rule.harm ?? []) : []));
  return { harm: harms.at(-1) ?? harm, action, names, flags };
}

function valuesOf(flags: Readonly<Record<string, Word | readonly Word[] | boolean | undefined>>): Flags {
  return Object.fromEntries(
    Object.entries(flags).flatMap(([name, value]) =>
      value === undefined || value === false ? [] : [[name, value === true ? [] : wordsOf(value)]],
    ),
  );
}

function wordsOf(given: Word | readonly Word[]): string[] {
  return [given].flat().map(String);
}

export function isAction(
  step: Step,
  ...actions: readonly Action[]
): step is Extract<Step, { action: string }> & { action: Action } {
  return 'action' in step && actions.some((action) => action === step.action);
}

/** Whether the step may name further guests. */
export function takesSeveral(step: Step): boolean {
  if (!('action' in step)) return false;
  const rule = getOwn<ActionRule>(ACTIONS, step.action);
  return (
    rule?.takesSeveral === true &&
    Object.keys(step.flags).every((name) => rule.flags?.[name]?.isForOne !== true)
  );
}
