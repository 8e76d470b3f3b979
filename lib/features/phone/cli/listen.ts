/** Listens to ntfy's stream while a button is open, so that a press need not wait for the next poll of the replies. */

import { SlotSignal } from '../../../act/operation/slot-signal.ts';
import type { Session } from '../../../cli/session.ts';
import { rethrowUnlessExpected } from '../../../util/errors.ts';
import { MINUTE_MS } from '../../../util/units.ts';
import { hashOf, isExpired } from '../decide/codes.ts';
import { siblingUrl, type PhoneTarget } from '../model/channel.ts';
import type { ReplyTopic } from '../model/questions.ts';
import { readQuestions } from '../state/questions.ts';
import { awaitReply, topicUrlOf } from '../tell/ntfy.ts';

/** Any process may open or close a question. */
const RECHECK_MS = 1000;
/** Each connection counts toward the rate limit that the alerts share. */
const RECONNECT_MS = MINUTE_MS;

type Listener = Pick<Session, 'state' | 'runtime'> & { readonly signal: AbortSignal };

/** Passes each valid code to `take`, once. Ends by rejecting when the signal aborts. */
export async function listenForPresses(
  listener: Listener,
  target: PhoneTarget,
  take: (reply: string) => Promise<void>,
): Promise<never> {
  const { clock } = listener.runtime;
  const taken = new Set<string>();
  const isPress = (reply: string): boolean =>
    !taken.has(reply) &&
    readQuestions(listener).codes.some(
      (code) => code.hash === hashOf(reply) && !isExpired(code, clock.now()),
    );
  for (;;) {
    const reply = await nextPress(listener, target, isPress).catch(async (error: unknown) => {
      // The polls of the replies continue, and report a server that fails.
      rethrowUnlessExpected(error, listener.signal);
      await clock.sleep(RECONNECT_MS, listener.signal);
      return null;
    });
    if (reply === null) await clock.sleep(RECHECK_MS, listener.signal);
    else {
      taken.add(reply);
      await take(reply);
    }
  }
}

/** Null: no question is open, or the question has been closed. */
async function nextPress(
  listener: Listener,
  target: PhoneTarget,
  isPress: (reply: string) => boolean,
): Promise<string | null> {
  const { runtime, signal } = listener;
  const openTopic = (): ReplyTopic | undefined => readQuestions(listener).replyTopics[target.name];
  const topic = openTopic();
  if (topic === undefined || topic.limited > 0) return null;
  const url = siblingUrl(topicUrlOf(target, runtime.env), topic.name);
  const [closed, wake] = [new AbortController(), new SlotSignal()];
  const reply = awaitReply(target, { url, after: topic.after, isWanted: isPress }, runtime, closed.signal);
  const close = (): void => {
    closed.abort();
    wake.over();
  };
  reply.then(close, close);
  try {
    while (!closed.signal.aborted) {
      if (openTopic()?.name !== topic.name) return null;
      await wake.next(runtime.clock, RECHECK_MS, signal);
    }
    return await reply;
  } finally {
    close();
  }
}
