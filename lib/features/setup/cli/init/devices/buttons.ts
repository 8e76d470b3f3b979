/** Offers to confirm failovers with buttons in ntfy, and enables them once one has been pressed. */

import { askYesNo, type Prompter } from '../../../../../cli/terminal/prompt.ts';
import { notify } from '../../../../../inventory/schema/notify.ts';
import { FailedError, InputError } from '../../../../../util/errors.ts';
import { formatDuration } from '../../../../../util/units.ts';
import { isGeneratedName, phoneTargets } from '../../../../phone/model/channel.ts';
import { PRESS_WITHIN_MS, testButton, testReplyPath } from '../../../../phone/tell/round-trip.ts';
import type { InitContext } from '../types.ts';
import { trialOf, type DeviceEntry } from './device-entry.ts';
import { subscribeToNewTopic } from './topic.ts';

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
    log("The topic's name is then a password, and yours could be guessed.");
    secret = await subscribeToNewTopic(topicUrl, asker, context);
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
