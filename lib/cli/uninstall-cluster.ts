/** `uninstall --cluster`: removes what `init` has made in a cluster, with root's password. */
import { existsSync } from 'node:fs';
import { BlockedError, InputError } from '../errors.ts';
import { isOwnJob } from '../install/backup-job.ts';
import { forgetMade, readMade, type Made } from '../install/rights/made.ts';
import { obstacles, removeMade } from '../install/rights/remove.ts';
import { DEFAULT_DIR, NAMES } from '../install/places.ts';
import { own } from '../lists.ts';
import { removeHoldCommand } from '../model/boot-hold.ts';
import type { Cluster, Inventory } from '../model/inventory.ts';
import type { PveReads } from '../pve/api.ts';
import { openOperations } from '../state/operations.ts';
import { openState } from '../state/store.ts';
import { listed } from '../text.ts';
import { changeHold, leftLines } from './boot-hold.ts';
import { connectTo } from './connect.ts';
import type { InitContext } from './init/types.ts';
import { asRoot } from './init/complete.ts';

export interface Leaving extends Pick<InitContext, 'asker' | 'invocation' | 'stateDir' | 'tell'> {
  readonly inventory: Inventory;
  /** Empty: the only cluster. */
  readonly cluster: string;
  readonly flags: { readonly passwordFile: string | undefined; readonly yes: boolean };
}

/** Returns what was removed. Throws InputError, BlockedError with all obstacles, PveError. */
export async function leaveCluster(leaving: Leaving): Promise<readonly string[]> {
  const { inventory, invocation, stateDir, flags, asker, tell } = leaving;
  const { runtime, signal } = invocation;
  const made = readMade(stateDir);
  const [only = '', another] = Object.keys(made);
  const name = leaving.cluster === '' && another === undefined ? only : leaving.cluster;
  const [mine, cluster] = [own(made, name), own(inventory.clusters, name)];
  // With a token that the owner made, the boot hold is all that `init` can have installed.
  if (mine === undefined && cluster?.shell != null) {
    await mustAgree(leaving, `This will be removed from ${name}: the boot hold.`);
    const { api } = await connectTo(cluster, invocation);
    try {
      return await removeHold(leaving, cluster, api);
    } finally {
      await api.close();
    }
  }
  if (mine === undefined || cluster === undefined)
    throw new InputError(
      `it is not noted in ${stateDir} that init has made anything in ${name === '' ? 'a cluster' : name}`,
      {
        hint:
          another === undefined
            ? `--state names another folder. To remove a boot hold, run \`${removeHoldCommand()}\` on each node`
            : `--cluster ${Object.keys(made).join(', or --cluster ')}`,
      },
    );
  const installed = (['systemd', 'cron'] as const)
    .flatMap((kind) => NAMES[kind].map((file) => `${DEFAULT_DIR[kind]}/${file}`))
    .find((path) => existsSync(path));
  if (installed !== undefined)
    throw new BlockedError(`it is installed here and uses the token (${installed})`, {
      hint: 'proxwarden uninstall',
    });
  return asRoot(cluster, { asker, flags, invocation, tell }, async (root) => {
    const kept = { ...keptHere(leaving), cluster: name, now: runtime.clock.now() };
    const inTheWay = await obstacles(root, mine, kept, signal);
    if (inTheWay.length > 0)
      throw new BlockedError(`${name} still needs the token; nothing was removed: ${inTheWay.join('; ')}`, {
        hint: '`proxwarden status` and `proxwarden standby` show what is there',
      });
    await mustAgree(
      leaving,
      `This will be removed from ${name}: ${describe(mine)}${cluster.shell === null ? '' : '; also the boot hold'}. A ProxWarden on another machine that has this token ends with it.`,
    );
    const holds = await removeHold(leaving, cluster, root);
    const removed = [...(await removeMade(root, mine, signal)), ...holds];
    forgetMade(stateDir, runtime.clock, name);
    // The owner's data depend on the job.
    for (const { id } of (await root.inspect.backupJobs({ signal })).filter(isOwnJob))
      tell(
        `The backup job ${id} stays, since it saves your guests: \`pvesh delete /cluster/backup/${id}\` on a node ends it.`,
      );
    return removed;
  });
}

async function mustAgree({ asker, flags, tell }: Leaving, what: string): Promise<void> {
  tell(what);
  if (!flags.yes && !(await asker?.confirm('Remove it?')))
    throw new InputError('nothing was removed', asker === null ? { hint: '--yes agrees to it' } : {});
}

/** Returns what was removed, and prints the command for nodes that no root shell reaches. */
async function removeHold({ invocation, tell }: Leaving, cluster: Cluster, api: PveReads): Promise<string[]> {
  const change = await changeHold('remove-hold', cluster, api, invocation);
  if (change.left.length > 0) {
    for (const line of leftLines(change, 'To remove the boot hold, if it is installed')) tell(line);
    invocation.io.err(change.command);
  }
  return change.done.length === 0 ? [] : [`boot hold on ${listed(change.done)}`];
}

function keptHere({ invocation, stateDir }: Leaving) {
  const { clock } = invocation.runtime;
  const operations = (['operations', 'drills', 'standbys', 'rehearsals'] as const).flatMap(
    (folder) => openOperations(stateDir, { clock, folder }).list().operations,
  );
  return {
    state: openState(stateDir, { clock }).read(),
    running: operations.filter(({ status }) => status === 'running').map(({ id }) => id),
    journals: JSON.stringify(operations),
  };
}

function describe({ user, madeUser, tokens, pool, roles }: Made): string {
  return listed(
    [
      ...(madeUser ? [`the user ${user}`] : []),
      ...tokens.map((token) => `the token ${user}!${token}`),
      ...(pool ? ['the pool for test copies'] : []),
      ...(roles.length === 0 ? [] : [`the roles ${roles.join(', ')}`]),
    ],
    10,
  );
}
