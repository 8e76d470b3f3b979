/** `init --auto` for an existing inventory: enables automatic failover for guests that passed a test restore. */

import { writeOutputFile } from '../../../../cli/terminal/output-file.ts';
import { withAutoEnabled } from '../../../../inventory/edit-auto.ts';
import type { Inventory } from '../../../../model/inventory/inventory.ts';
import { InputError } from '../../../../util/errors.ts';
import { readRegularText } from '../../../../util/read-file.ts';
import { listed } from '../../../../util/text.ts';
import { eligibleForAuto, manualFailoverGuests } from '../../../doctor/cli/trial-week.ts';
import type { InitContext } from './types.ts';

/**
 * Writes `auto: true` into their entries; an entry with `auto: false` keeps that. Returns a report, with the patch if
 * the inventory is in a git work tree. Throws InputError when there is no entry to write.
 */
export async function enableAutoFailover(
  inventory: Inventory,
  { flags, invocation, stateDir }: InitContext,
): Promise<string> {
  const manualGuests = manualFailoverGuests(inventory);
  const eligible = eligibleForAuto(manualGuests, stateDir);
  const texts = new Map<string, string>();
  const enabled: string[] = [];
  for (const { name, file } of manualGuests.filter((guest) => eligible.has(guest.name))) {
    const changed = withAutoEnabled(texts.get(file) ?? readRegularText(file), name);
    if (changed === null) continue;
    texts.set(file, changed);
    enabled.push(name);
  }
  const remaining = manualGuests.filter(({ name }) => !enabled.includes(name)).map(({ name }) => name);
  if (enabled.length === 0)
    throw new InputError(
      remaining.length === 0
        ? 'automatic failover is already on for all protected guests; nothing was written'
        : `${listed(remaining)} ${remaining.length === 1 ? 'has' : 'have'} not passed a test restore, or ${remaining.length === 1 ? 'sets' : 'set'} \`auto: false\`; nothing was written`,
      { hint: remaining.length === 0 ? undefined : `run \`proxwarden drill ${remaining[0] ?? ''}\`` },
    );
  if (!flags.dryRun)
    for (const [file, text] of texts)
      writeOutputFile(file, text, 'the file is unchanged; run the command as the owner of the inventory');
  const patch = flags.dryRun ? '' : await gitDiff([...texts.keys()], inventory.dir, invocation);
  return [
    `${flags.dryRun ? 'would enable' : 'enabled'} automatic failover for ${listed(enabled, 20)}`,
    ...(remaining.length === 0
      ? []
      : [
          `automatic failover is still off for ${listed(remaining, 20)}; run \`proxwarden drill NAME\` to test a restore`,
        ]),
    ...(patch === '' ? [] : ['', patch]),
  ].join('\n');
}

/** The patch; empty outside of a git work tree, or without git. */
async function gitDiff(
  files: readonly string[],
  dir: string,
  { runtime }: InitContext['invocation'],
): Promise<string> {
  const { exitCode, stdout } = await runtime.exec({
    file: 'git',
    args: ['-C', dir, 'diff', '--no-color', '--no-ext-diff', '--', ...files],
    env: { PATH: runtime.env['PATH'] ?? '/usr/bin:/bin' },
    stdin: '',
    timeoutMs: 10_000,
  });
  return exitCode === 0 ? stdout.trimEnd() : '';
}
