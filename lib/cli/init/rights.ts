/**
 * Makes ProxWarden's own user in a cluster, with its roles, pool and token: the plan is shown, the person is asked, and root's
 * password is used.
 */
import { rmSync } from 'node:fs';
import { InputError, InterruptedError } from '../../errors.ts';
import { noteMade } from '../../install/rights/made.ts';
import { makeRights, readThere } from '../../install/rights/make.ts';
import { changesWhatIsThere, isComplete, planRights, type RightsPlan } from '../../install/rights/plan.ts';
import { planText } from '../../install/rights/text.ts';
import type { PveApi } from '../../pve/api.ts';
import { registerSecret } from '../../redact.ts';
import { asOwner } from '../../state/folder/owner.ts';
import { plainText } from '../../text.ts';
import { rewriteFile } from '../../write.ts';
import { agreed } from '../ask.ts';
import { fileOf, freeFile, heldToken, placeForToken, reserveTokenFile } from './token-file.ts';
import type { InitContext } from './types.ts';

/** ProxWarden's user in the cluster. */
export const OWN_USER = 'proxwarden@pve';

/**
 * Makes the missing parts, and the token, which is only written into a file of its own. Returns the file. A token of an earlier
 * `init` is used again if its secret is still in its file. Throws InputError when the person says no.
 */
export async function makeOwnToken(
  root: PveApi,
  { cluster, storages }: { readonly cluster: string; readonly storages: readonly string[] },
  context: InitContext,
): Promise<string> {
  const { signal } = context.invocation;
  const there = await readThere(root, signal);
  const { tokenFile } = context.flags;
  const usual = tokenFile === undefined ? fileOf(cluster, context.dir) : placeForToken(tokenFile, context);
  const held = heldToken(usual);
  const known = held !== null && there.users.get(held.user)?.some(({ name }) => name === held.name) === true;
  const plan = planRights(
    { user: known ? held.user : OWN_USER, token: known ? held.name : null, storages },
    there,
  );
  await agree(plan, cluster, context);
  const path = known || tokenFile !== undefined ? usual : freeFile(cluster, null, context.dir);
  if (context.flags.dryRun) return path;
  if (plan.token === null) {
    await make(plan, root, cluster, context);
    return path;
  }
  // The file comes first, since the token is shown only once.
  reserveTokenFile(path);
  try {
    const secret = (await make(plan, root, cluster, context)) ?? '';
    registerSecret(secret);
    rewriteFile(path, `${plan.user}!${plan.token}=${secret}\n`);
  } catch (error) {
    rmSync(path, { force: true });
    throw error;
  }
  return path;
}

/** Gives the token in use its missing rights. Returns whether any were missing. Throws InputError when the person says no. */
export async function completeRights(
  root: PveApi,
  {
    tokenId,
    ...about
  }: { readonly cluster: string; readonly tokenId: string; readonly storages: readonly string[] },
  context: InitContext,
): Promise<boolean> {
  const [user = tokenId, token] = tokenId.split('!');
  // A user who logs in with a password needs no token.
  const wish = { user, token: token ?? '', storages: about.storages };
  const plan = planRights(wish, await readThere(root, context.invocation.signal));
  if (isComplete(plan)) return false;
  await agree(plan, about.cluster, context);
  if (!context.flags.dryRun) await make(plan, root, about.cluster, context);
  return true;
}

async function make(
  plan: RightsPlan,
  root: PveApi,
  cluster: string,
  { invocation: { runtime, signal }, stateDir }: InitContext,
): Promise<string | null> {
  await asOwner(stateDir, async () => noteMade(stateDir, runtime.clock, cluster, plan));
  try {
    return await makeRights(plan, root, signal);
  } catch (error) {
    if (!signal.aborted) throw error;
    throw new InterruptedError(`interrupted: a part of it has been made in ${cluster}`, {
      hint: 'type the command again: it goes on from there',
      cause: error,
    });
  }
}

async function agree(plan: RightsPlan, cluster: string, { asker, flags, tell }: InitContext): Promise<void> {
  if (isComplete(plan)) return;
  tell(
    `${flags.dryRun ? 'This would be made' : 'This will be made'} in ${plainText(cluster)}, and nothing else:`,
  );
  for (const line of planText(plan)) tell(line);
  if (flags.dryRun || flags.yes) return;
  if (asker !== null) {
    if (!(await agreed(asker, 'Make it?', true)))
      throw new InputError('nothing was made, nothing was written');
  } else if (changesWhatIsThere(plan))
    throw new InputError(
      `${plan.user} or a role of it is there already and would get more rights; nothing was made`,
      {
        hint: '--yes agrees to that',
      },
    );
}
