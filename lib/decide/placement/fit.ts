/** Decides which host settings a copy keeps on its node, which it runs without, and which rule that node out. Pure. */

import type { HostPath, HostPaths, HostSetting } from '../../model/cluster/host-settings.ts';
import { storageOf } from '../../model/cluster/volid.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { getOwn } from '../../util/lists.ts';
import { configText } from '../../util/text.ts';
import { needsRootRestore, settingLabel } from './host-settings.ts';
import { blockingIssue, lossIssue, type RestoreIssue, USE_ROOT_SHELL } from './issue.ts';

type Rules = Pick<
  ProtectedGuest['failover'],
  'restoreVia' | 'acceptLoss' | 'shares' | 'runWithout' | 'fewerCores'
>;

export interface FitPlace {
  /** The target and the current copy's node, as `cluster/node`. */
  readonly to: string;
  readonly from: string;
  /** Null: the target has no working root shell. Undefined: not read. */
  readonly paths?: HostPaths | null | undefined;
  readonly cpus?: number | undefined;
  readonly sharedStorages: readonly string[];
}

export interface Fit {
  readonly setting: HostSetting;
  readonly isKept: boolean;
  /** Absent: there is none, or `guestIssues` reports it. */
  readonly issue?: RestoreIssue;
}
type Fate = Omit<Fit, 'setting'>;

const KEPT: Fate = { isKept: true };
const LEFT_OUT: Fate = { isKept: false };

export function fitSettings(settings: readonly HostSetting[], rules: Rules, place: FitPlace): Fit[] {
  return settings.map((setting) =>
    setting.kind === 'cores'
      ? fitCores(setting, rules, place)
      : { setting, ...fateOf(setting, rules, place) },
  );
}

/** Whether the root shell checks and edits the copy's config. */
export function hasShell(
  { restoreVia }: Pick<Rules, 'restoreVia'>,
  { paths }: Pick<FitPlace, 'paths'>,
): boolean {
  return restoreVia !== 'api' && paths !== null;
}

function fateOf(setting: HostSetting, rules: Rules, place: FitPlace): Fate {
  const { kind, lines, paths, leftOn } = setting;
  const isOwnNode = (leftOn ?? place.from) === place.to;
  if (kind === 'image') return imageFate(setting, rules, place, isOwnNode);
  if (rules.restoreVia === 'api') return tokenFate(setting, rules, place);
  if (place.paths === null && (leftOn === undefined ? needsShell(setting, rules) : isOwnNode))
    return blocked(
      `the node's root shell is not available, and ${settingLabel(setting)} needs it`,
      advice`check \`shell\` in the inventory; ${proxwarden('doctor')} shows why it fails`,
    );
  if (lines.length === 0) return { isKept: leftOn === undefined && kind !== 'device' };
  // Another node may have other hardware at a PCI address, and its own guests may use a USB device with the same ID.
  if (paths.length === 0) return { isKept: isOwnNode };
  const mayLack = leftOn !== undefined || isDispensable(setting, rules);
  if (
    mayLack &&
    (place.paths === null || (kind === 'mount' && !isOwnNode && shareOf(setting, rules) === undefined))
  )
    return without(setting, 'which stays with its node');
  const problem = pathProblem(setting, rules, place, isOwnNode);
  if (problem === null || (setting.isOptional === true && isOwnNode)) return KEPT;
  // Only `auto` asks for consent to a loss that does not prevent the start.
  const isTolerated =
    setting.isOptional === true && rules.restoreVia === 'shell' && shareOf(setting, rules) === undefined;
  if (mayLack || isTolerated) return without(setting, 'which the node lacks');
  return blocked(
    problem,
    `${kind === 'mount' ? 'mount' : 'provide'} it on that node, or set failover.runWithout: [${configText(setting.name)}] for a copy without it`,
  );
}

/** A token's restore drops some settings, and nothing can remove the others. */
function tokenFate(setting: HostSetting, rules: Rules, place: FitPlace): Fate {
  if (setting.kind === 'privileged') return KEPT;
  if (setting.leftOn !== undefined || setting.paths.length === 0 || needsRootRestore(setting))
    return LEFT_OUT;
  const problem = pathProblem(setting, rules, place, false);
  if (problem !== null) return blocked(problem, 'provide it on that node');
  if (!isDispensable(setting, rules)) return KEPT;
  const what = `a token cannot remove ${settingLabel(setting)}, so the copy starts only if the node has it`;
  return { ...KEPT, issue: lossIssue(what, USE_ROOT_SHELL) };
}

/** A VM does not start without its image, and hardly ever needs it, so that loss needs no consent. */
function imageFate(setting: HostSetting, rules: Rules, place: FitPlace, isOwnNode: boolean): Fate {
  const [volid = ''] = setting.paths;
  const found = hasShell(rules, place) ? lookUp(place, volid) : undefined;
  const isAvailable =
    found === undefined
      ? isOwnNode || place.sharedStorages.includes(storageOf(volid))
      : found.state === 'present';
  return isAvailable ? KEPT : without(setting, 'whose drive is left empty');
}

function fitCores(setting: HostSetting, { fewerCores }: Rules, { cpus }: FitPlace): Fit {
  const wanted = setting.lines.reduce(
    (all, { key, value }) => (key === 'vcpus' ? all : all * Number(value)),
    1,
  );
  if (cpus === undefined || wanted <= cpus || (fewerCores !== true && setting.leftOn === undefined))
    return { setting: { ...setting, lowered: undefined }, ...KEPT };
  const issue = lossIssue(`the copy gets ${cpus} of its ${wanted} vCPUs`, null);
  return { setting: { ...setting, lowered: cpus }, ...LEFT_OUT, issue };
}

/** For a mount or a snippet, `acceptLoss` means that the copy uses what the target has at that path. */
export function isDispensable(
  { kind, name }: HostSetting,
  { runWithout = [], acceptLoss }: Pick<Rules, 'runWithout' | 'acceptLoss'>,
): boolean {
  return runWithout.includes(name) || (kind === 'device' && acceptLoss.includes(name));
}

function needsShell(setting: HostSetting, rules: Rules): boolean {
  return needsRootRestore(setting) || (setting.paths.length > 0 && isDispensable(setting, rules));
}

function shareOf({ paths: [path = ''] }: HostSetting, { shares = {} }: Rules): string | undefined {
  return getOwn(shares, path);
}

function lookUp({ paths }: FitPlace, path: string): HostPath | undefined {
  return getOwn(paths ?? {}, path);
}

/** Null: the node has what the setting needs, or that was not read. */
function pathProblem(setting: HostSetting, rules: Rules, place: FitPlace, isOwnNode: boolean): string | null {
  const share = shareOf(setting, rules);
  const needsData =
    setting.kind === 'mount' &&
    !isOwnNode &&
    !setting.lines.some(({ key }) => rules.acceptLoss.includes(key));
  for (const path of setting.paths) {
    const found = lookUp(place, path);
    if (found === undefined) continue;
    const what = `${configText(path)}${path === setting.name ? '' : ` (${setting.name})`}`;
    if (found.state === 'unresponsive') return `${what} does not respond on the node`;
    if (share !== undefined && found.share !== share)
      return found.share === undefined
        ? `the share ${share} is not mounted at ${what}`
        : `${what} is the share ${found.share} instead of ${share}`;
    if (found.state === 'missing') return `the node lacks ${what}`;
    if (needsData && found.state === 'empty' && found.share === undefined)
      return `${what} is an empty directory, not a share`;
  }
  return null;
}

function blocked(what: string, fix: Advice): Fate {
  return { ...KEPT, issue: blockingIssue(what, fix) };
}

function without(setting: HostSetting, why: string): Fate {
  return { ...LEFT_OUT, issue: lossIssue(`the copy runs without ${settingLabel(setting)}, ${why}`, null) };
}
