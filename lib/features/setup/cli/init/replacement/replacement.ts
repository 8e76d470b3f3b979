/**
 * What a replaced node needs besides the inventory's edits. Each change follows from what the cluster shows, so another `init`
 * continues after an interruption.
 */

import { observeGuestsFresh } from '../../../../../act/operation/observe-fresh.ts';
import { withSession, type Session } from '../../../../../cli/session.ts';
import { displacedGuests } from '../../../../../decide/copies/home.ts';
import { assess } from '../../../../../decide/decide.ts';
import { successionIn } from '../../../../../decide/nodes/replaced.ts';
import { isSharedInventory } from '../../../../../inventory/read/shared-inventory.ts';
import { lastPollOn } from '../../../../../state/installed-nodes.ts';
import { MINUTE_MS } from '../../../../../util/units.ts';
import { checkRootShells } from '../../../../doctor/observe/shells.ts';
import { readExistingState } from '../existing-state.ts';
import { unreadError, type Change } from '../plan.ts';
import type { InitArgs, InitContext } from '../types.ts';
import { installationChanges, watchdogChanges, type RunCommand } from './equipment.ts';
import { expectedNodes, hostKeyChanges } from './host-keys.ts';
import { oldConfigChanges } from './old-configs.ts';
import type { Survey } from './survey.ts';

export interface Repairs {
  readonly changes: readonly Change[];
  /** The nodes that were installed again. */
  readonly newNodes: readonly string[];
  readonly unread: readonly string[];
  /** For after the changes. */
  readonly advice: readonly string[];
}

export const NO_REPAIRS: Repairs = { changes: [], newNodes: [], unread: [], advice: [] };

/** `survey` is null before the first poll, and throws FailedError unless each cluster has quorum. */
export function withSurveys<T>(
  args: InitArgs,
  context: InitContext,
  work: (survey: (() => Promise<Survey[]>) | null) => Promise<T>,
): Promise<T> {
  const { dir, stateDir, invocation } = context;
  if (readExistingState(context)?.lastRunAt == null) return work(null);
  const dirs = { ...args, inventory: dir, state: stateDir };
  return withSession(dirs, invocation, { quiet: true, lenient: true }, (session) =>
    work(() => surveyClusters(session, context)),
  );
}

async function surveyClusters(session: Session, context: InitContext): Promise<Survey[]> {
  const { inventory, apis, state } = session;
  const monitored = Object.values(inventory.guests).filter(({ mode }) => mode !== 'off');
  const observation = await observeGuestsFresh(session, monitored, { backups: false, services: false });
  const guests = assess(inventory, observation, state.read());
  return Object.values(inventory.clusters).flatMap((cluster) => {
    const [api, view] = [apis.get(cluster.name), observation.clusters[cluster.name]];
    const isChosen = (context.flags.cluster ?? cluster.name) === cluster.name;
    if (api === undefined || view === undefined || !isChosen) return [];
    if (!view.quorate) throw unreadError([`no node of ${cluster.name} responds with quorum`]);
    if (view.standalone) return [];
    const succession = successionIn(inventory, view);
    return [{ context, session, cluster, api, observation, view, guests, succession, unread: [] }];
  });
}

/** `renewed`: the nodes with a new certificate or name. */
export async function planRepairs(
  survey: Survey,
  renewed: readonly string[],
  run: RunCommand,
): Promise<Repairs> {
  const { context, session, cluster } = survey;
  const nodes = expectedNodes(survey).flatMap(({ name, ip }) => (ip == null ? [] : [{ name, host: ip }]));
  const shells = (await checkRootShells({ ...session, cluster, nodes })) ?? [];
  const trusted = shells.flatMap(({ node, why }) => (why === null ? [node] : []));
  const hostKeys = await hostKeyChanges(survey, trusted);
  const changed = [...renewed, ...hostKeys.flatMap(({ newNode }) => newNode ?? [])];
  const usesHold = shells.some(({ hasHold }) => hasHold === true);
  const state = session.state.read();
  const bare = shells
    .filter(({ node, hasHold }) =>
      // The installation on all nodes includes the hold, so its absence shows a new node even with `tls.ca`. A node
      // that never had the service, or from which the owner has removed it, needs a consent of its own.
      isSharedInventory(context.dir)
        ? changed.includes(node)
          ? hasHold === false || !hasJustPolled(session, node)
          : hasHold === false && lastPollOn(state, node) !== undefined
        : usesHold && hasHold !== true && changed.includes(node),
    )
    .map(({ node }) => node);
  for (const { node, why } of shells)
    if (why !== null && !changed.includes(node))
      survey.unread.push(`the root shell on ${node} fails (${why})`);
  const newNodes = new Set([...changed, ...bare]);
  // Elsewhere a storage may only be unmounted, which an operator has to judge.
  const mayLackDisks = trusted.filter((node) => !context.flags.yes || newNodes.has(node));
  const changes = [
    ...hostKeys,
    ...(await oldConfigChanges(survey, { mayLackDisks, newNodes })),
    ...installationChanges(survey, bare, run),
    // A node that lacks nothing has only renewed its certificate.
    ...watchdogChanges(survey, (usesHold ? bare : changed).length > 0),
  ];
  return { changes, newNodes: [...newNodes], unread: survey.unread, advice: failbackAdvice(survey) };
}

function hasJustPolled({ state, runtime }: Session, node: string): boolean {
  return runtime.clock.now() - (lastPollOn(state.read(), node) ?? 0) < 2 * MINUTE_MS;
}

function failbackAdvice({ guests, observation, view, succession }: Survey): string[] {
  const homes = displacedGuests(guests, observation).flatMap(({ home }) =>
    home?.cluster === view.cluster ? [home.node === succession?.old ? succession.node : home.node] : [],
  );
  return view.nodes
    .filter(({ name, online }) => online && homes.includes(name))
    .map(({ name }) => `To move the guests back, run \`proxwarden failback --node ${name}\`.`);
}
