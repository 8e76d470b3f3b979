/** Tests that the reply of a button gets back to this host. */

import type { Runtime } from '../../../model/runtime.ts';
import { deliver } from '../../../tell/notify/channels/deliver.ts';
import { testMessage } from '../../../tell/notify/facts/message.ts';
import { FailedError } from '../../../util/errors.ts';
import { waitingFor } from '../../../util/waits.ts';
import {
  isGeneratedName,
  RANDOM_BYTES,
  REPLY_PREFIX,
  siblingUrl,
  type PhoneTarget,
} from '../model/channel.ts';
import { callNtfy, pollReplies, topicUrlOf } from './ntfy.ts';

/** An operator is waiting, and ntfy's rate limit refills at this pace. */
const POLL_INTERVAL_MS = 5_000;
/** A server with `cache-batch-timeout`, such as ntfy.sh, stores a message some time after it has accepted it. */
const READ_BACK_DELAYS_MS = [0, 1_500, 3_000, 6_000];
export const PRESS_WITHIN_MS = 120_000;

/** Posts what a button would post, and reads it back. Throws FailedError and InputError. */
export async function testReplyPath(
  target: PhoneTarget,
  runtime: Runtime,
  signal: AbortSignal,
): Promise<void> {
  const topicUrl = topicUrlOf(target, runtime.env);
  const refuse = (why: string, hint: string): FailedError =>
    new FailedError(`the buttons of ${target.name} do not work: ${why}; ${hint}`);
  if (!isGeneratedName(topicUrl)) {
    const { origin, pathname } = new URL(topicUrl);
    const call = { url: `${origin}${pathname.replace(/\/$/, '')}/json?poll=1`, isAnonymous: true };
    if ((await callNtfy(target, call, runtime, signal)).status === 200)
      throw new FailedError(
        `anybody who guesses the topic of ${target.name} can press its buttons; deny anonymous access to it, or use a name from \`openssl rand -hex 16\``,
      );
  }
  const { url, body } = newButton(topicUrl, runtime);
  const { status } = await callNtfy(target, { url, body }, runtime, signal);
  if (status !== 200)
    throw refuse(
      `the server refuses their reply (HTTP ${status})`,
      `on the server, run \`ntfy access everyone '${REPLY_PREFIX}*' write-only\``,
    );
  for (const delayMs of READ_BACK_DELAYS_MS) {
    if (delayMs > 0) await waitingFor('the server to store the reply', runtime.clock.sleep(delayMs, signal));
    const replies = await pollReplies(target, { url, after: null }, runtime, signal).catch(
      (error: unknown) => {
        if (!(error instanceof FailedError)) throw error;
        throw refuse(
          error.message,
          `on the server, run \`ntfy access USER '${REPLY_PREFIX}*' read-write\` for the user of the token`,
        );
      },
    );
    if (replies === 'limited')
      throw refuse('the server limits the rate of requests', 'try again in five minutes');
    if (replies.texts.includes(body)) return;
  }
  throw refuse('the server does not keep their reply', 'enable its message cache');
}

/** Sends a message with a button, and returns whether that was pressed in time. Throws FailedError and InputError. */
export async function testButton(
  target: PhoneTarget,
  runtime: Runtime,
  signal: AbortSignal,
): Promise<boolean> {
  const { clock } = runtime;
  const button = { label: 'Test button', ...newButton(topicUrlOf(target, runtime.env), runtime) };
  const text = 'Press the button to finish the test. It changes nothing.';
  await deliver(target, { ...testMessage(clock.now()), text, buttons: [button] }, runtime, signal);
  for (let waitedMs = 0; waitedMs < PRESS_WITHIN_MS; waitedMs += POLL_INTERVAL_MS) {
    await waitingFor('you to press the button', clock.sleep(POLL_INTERVAL_MS, signal));
    const replies = await pollReplies(target, { url: button.url, after: null }, runtime, signal);
    if (replies !== 'limited' && replies.texts.includes(button.body)) return true;
  }
  return false;
}

function newButton(topicUrl: string, runtime: Runtime): { readonly url: string; readonly body: string } {
  return {
    url: siblingUrl(topicUrl, `${REPLY_PREFIX}${runtime.randomHex(RANDOM_BYTES)}`),
    body: runtime.randomHex(RANDOM_BYTES),
  };
}
