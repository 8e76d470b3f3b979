/** Offers to confirm failovers with buttons in ntfy, and enables them once one has been pressed. */

import { editInventory } from '../../../../../cli/edit-inventory.ts';
import { askYesNo, type Prompter } from '../../../../../cli/terminal/prompt.ts';
import { loadInventory } from '../../../../../inventory/load.ts';
import { notify } from '../../../../../inventory/schema/notify.ts';
import { FailedError, InputError } from '../../../../../util/errors.ts';
import { listed } from '../../../../../util/text.ts';
import { formatDuration } from '../../../../../util/units.ts';
import { isGeneratedName, phoneTargets, RANDOM_BYTES, siblingUrl } from '../../../../phone/model/channel.ts';
import { PRESS_WITHIN_MS, testButton, testReplyPath } from '../../../../phone/tell/round-trip.ts';
import type { InitContext } from '../types.ts';
import { trialOf, type DeviceEntry } from './device-entry.ts';

/** The entry of an ntfy topic with buttons; null: they were declined, or do not work. */
export async function offerButtons(
  topicUrl: string,
  asker: Prompter,
  context: InitContext,
): Promise<DeviceEntry | null> {
  const { invocation, log } = context;
  log(
    '\nWith ntfy, you can confirm a failover with buttons in the alert. Anybody who can read the topic, and the operator of its server, could press them during an outage, and so cause data loss or split-brain.',
  );
  if (!(await askYesNo(asker, 'Enable the buttons?', false))) return null;
  let secret = topicUrl;
  if (!isGeneratedName(topicUrl)) {
    const topic = `pw-${invocation.runtime.randomHex(RANDOM_BYTES)}`;
    secret = siblingUrl(topicUrl, topic);
    log(
      `The topic's name is then a password, and yours could be guessed. Subscribe to this one instead:\n  ${topic}`,
    );
    await asker.ask('Press Enter when you have subscribed:');
  }
  const entry: DeviceEntry = { secret, withReference: (url) => ({ ntfy: { url, confirm: true } }) };
  try {
    const { config, runtime } = trialOf(entry, (to) => notify.safeParse({ to: [to] }), invocation.runtime);
    for (const target of phoneTargets({ to: config.to ?? [] })) {
      await testReplyPath(target, runtime, invocation.signal);
      log(`Press the button in the test notification within ${formatDuration(PRESS_WITHIN_MS)}.`);
      if (!(await testButton(target, runtime, invocation.signal)))
        throw new FailedError('no reply has arrived');
    }
  } catch (error) {
    if (!(error instanceof FailedError || error instanceof InputError)) throw error;
    log(`The buttons stay off, and alerts go to your first topic: ${error.message}`);
    return null;
  }
  log('The reply has arrived, so the buttons work.');
  return entry;
}

/** Without this setting, an owner who is away could only fail over by claiming falsely that the cord is pulled. */
export async function offerOfflineAccepted(
  file: string,
  asker: Prompter,
  { dir, invocation, log }: InitContext,
): Promise<void> {
  const { clusters, guests } = loadInventory(dir, { env: invocation.runtime.env });
  const cluster = Object.values(clusters).find((candidate) => file.endsWith(candidate.file));
  // The proof needs the reports of two other nodes.
  if (cluster === undefined || Object.keys(cluster.nodes).length < 3) return;
  const names = Object.values(guests).flatMap((guest) =>
    guest.cluster === cluster.name && guest.mode === 'protect' ? [guest.name] : [],
  );
  if (names.length === 0) return;
  log(
    'A failover needs somebody to unplug the failed node. Only guests that keep no data, such as a DNS resolver, can do without that, at the risk of running twice.',
  );
  for (;;) {
    const chosen = (await asker.ask('Which guests may run twice? (Enter for none)'))
      .split(/[\s,]+/)
      .filter((word) => word !== '');
    if (chosen.every((name) => names.includes(name))) {
      editInventory(
        chosen.map((name) => ({
          file: guests[name]?.file ?? file,
          path: ['guests', name, 'failover', 'proof'],
          set: 'offline-accepted',
        })),
      );
      return;
    }
    log(`Enter some of ${listed(names, 20)}, or nothing.`);
  }
}
