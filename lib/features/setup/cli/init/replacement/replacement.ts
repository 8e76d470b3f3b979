/**
 * `init` after a node was replaced in Proxmox VE. Each change follows from what the cluster shows, so another `init`
 * continues after an interruption.
 */

import { observeGuestsFresh } from '../../../../../act/operation/observe-fresh.ts';
import { editInventory } from '../../../../../cli/edit-inventory.ts';
import { withSession, type Session } from '../../../../../cli/session.ts';
import { displacedGuests } from '../../../../../decide/copies/home.ts';
import { assess } from '../../../../../decide/decide.ts';
import { successionIn } from '../../../../../decide/nodes/replaced.ts';
import { isSharedInventory } from '../../../../../inventory/read/shared-inventory.ts';
import { lastPollOn } from '../../../../../state/installed-nodes.ts';
import { BlockedError, InputError } from '../../../../../util/errors.ts';
import { listed } from '../../../../../util/text.ts';
import { MINUTE_MS } from '../../../../../util/units.ts';
import { checkRootShells } from '../../../../doctor/observe/shells.ts';
import { readExistingState } from '../add-guests.ts';
import { askOrDecline } from '../ask.ts';
import { existingInventory } from '../inventory-file.ts';
import type { InitArgs, InitContext } from '../types.ts';
import { certificateChanges, endpointChanges, expectedNodes, hostKeyChanges } from './access.ts';
import type { Change, Survey } from './change.ts';
import { installationChanges, watchdogChanges, type RunCommand } from './equipment.ts';
import { newNameChanges } from './new-name.ts';
import { oldConfigChanges } from './old-configs.ts';

/** Returns the closing message; null: there is nothing to change, or the operator has declined. */
export async function offerReplacement(
  args: InitArgs,
  context: InitContext,
  run: RunCommand,
): Promise<string | null> {
  const { dir, stateDir, invocation, flags, log } = context;
  if (existingInventory(context) === null || readExistingState(context)?.lastRunAt == null) return null;
  const dirs = { ...args, inventory: dir, state: stateDir };
  return withSession(dirs, invocation, { quiet: true, lenient: true }, async (session) => {
    const shown = textsOf(await plan(await surveyClusters(session, context), run));
    if (shown === '') return null;
    log('The cluster has changed since the setup. ProxWarden will:');
    for (const line of shown.split('\n')) log(line);
    if (flags.dryRun) return 'nothing was changed';
    if (!flags.yes && !(await askOrDecline(context, 'Make these changes?', true))) {
      const hint = 'run `proxwarden init` at a terminal, or with --yes';
      if (context.asker === null && flags.allNodes !== true)
        throw new InputError('nothing was changed', { hint });
      log(`To make them later, ${hint}.`);
      return null;
    }
    // The question may have been open for hours.
    const surveys = await surveyClusters(session, context);
    const changes = await plan(surveys, run);
    if (textsOf(changes) !== shown)
      throw new BlockedError('the cluster has changed in the meantime, so nothing was done', {
        hint: 'run `proxwarden init` again',
      });
    const files = editInventory(changes.flatMap(({ edits = [] }) => edits));
    if (files.length > 0) log(`Updated ${listed(files)}.`);
    for (const { apply } of changes) await apply?.();
    return [
      'The changes are made. To check the setup, run `proxwarden doctor`.',
      ...surveys.flatMap(failbackAdvice),
    ].join('\n');
  });
}

function textsOf(changes: readonly Change[]): string {
  return changes.map(({ text }) => `  - ${text}`).join('\n');
}

async function surveyClusters(session: Session, context: InitContext): Promise<Survey[]> {
  const { inventory, apis, state } = session;
  const monitored = Object.values(inventory.guests).filter(({ mode }) => mode !== 'off');
  const observation = await observeGuestsFresh(session, monitored, { backups: false, services: false });
  const guests = assess(inventory, observation, state.read());
  return Object.values(inventory.clusters).flatMap((cluster) => {
    const [api, view] = [apis.get(cluster.name), observation.clusters[cluster.name]];
    const isChosen = (context.flags.cluster ?? cluster.name) === cluster.name;
    if (api === undefined || view?.quorate !== true || view.standalone || !isChosen) return [];
    const succession = successionIn(inventory, view);
    if (succession !== null) assertEvacuated(guests, cluster.name, succession.old);
    return [{ context, session, cluster, api, observation, view, guests, succession }];
  });
}

/** A failover from the old node needs its entry in the inventory. */
function assertEvacuated(guests: Survey['guests'], cluster: string, node: string): void {
  const left = guests.flatMap(({ guest, copies: { current } }) =>
    guest.mode === 'protect' && current?.cluster === cluster && current.node === node ? [guest.name] : [],
  );
  if (left.length > 0)
    throw new BlockedError(
      `${node} has left the cluster, but still has the current copy of ${listed(left)}`,
      {
        hint: 'run `proxwarden status`, which shows how to recover each guest, and then `proxwarden init` again',
      },
    );
}

async function plan(surveys: readonly Survey[], run: RunCommand): Promise<Change[]> {
  return (await Promise.all(surveys.map((survey) => planCluster(survey, run)))).flat();
}

async function planCluster(survey: Survey, run: RunCommand): Promise<Change[]> {
  const { context, session, cluster } = survey;
  const nodes = expectedNodes(survey).flatMap(({ name, ip }) => (ip == null ? [] : [{ name, host: ip }]));
  const shells = (await checkRootShells({ ...session, cluster, nodes })) ?? [];
  const trusted = shells.flatMap(({ node, why }) => (why === null ? [node] : []));
  const identity = [
    ...(await certificateChanges(survey)),
    ...(await hostKeyChanges(survey, trusted)),
    ...newNameChanges(survey),
  ];
  const changed = identity.flatMap(({ newNode }) => newNode ?? []);
  const usesHold = shells.some(({ hasHold }) => hasHold === true);
  const bare = shells
    .filter(({ node, hasHold }) =>
      // The installation on all nodes includes the hold, so its absence shows a new node even with `tls.ca`.
      isSharedInventory(context.dir)
        ? hasHold === false || (changed.includes(node) && !hasJustPolled(session, node))
        : usesHold && hasHold !== true && changed.includes(node),
    )
    .map(({ node }) => node);
  const newNodes = new Set([...changed, ...bare]);
  // Elsewhere a storage may only be unmounted, which an operator has to judge.
  const mayLackDisks = context.flags.yes ? [...newNodes] : nodes.map(({ name }) => name);
  return [
    ...identity,
    ...endpointChanges(survey, newNodes),
    ...(await oldConfigChanges(survey, mayLackDisks)),
    ...installationChanges(survey, bare, run),
    // A node that lacks nothing has only renewed its certificate.
    ...watchdogChanges(survey, (usesHold ? bare : changed).length > 0),
  ];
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
