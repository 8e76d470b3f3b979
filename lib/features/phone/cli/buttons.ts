/** Creates buttons at the moment when their message is sent. Only the hashes of their codes are stored. */

import type { Session } from '../../../cli/session.ts';
import { outageOf } from '../../../decide/nodes/confirmed-off.ts';
import { parseNodeKey } from '../../../model/cluster/node-key.ts';
import type { Button } from '../../../tell/notify/facts/message.ts';
import { registerSecret } from '../../../util/redact.ts';
import { hashOf } from '../decide/codes.ts';
import {
  isPhoneTarget,
  MAX_BUTTONS,
  RANDOM_BYTES,
  REPLY_PREFIX,
  siblingUrl,
  type PhoneTarget,
} from '../model/channel.ts';
import type { Choice } from '../model/questions.ts';
import { updateQuestions } from '../state/questions.ts';
import { labelOf } from '../tell/messages.ts';
import { topicUrlOf } from '../tell/ntfy.ts';

/** Each failed delivery leaves a code behind. */
const MAX_CODES = 60;

/** Throws InputError if the target may have no buttons, and StateError and LockedError. */
export function createButtons(
  session: Session,
  target: PhoneTarget,
  offers: readonly { readonly place: string; readonly choice: Choice }[],
): Button[] {
  const { inventory, runtime } = session;
  const topicUrl = topicUrlOf(target, runtime.env);
  const state = session.state.read();
  const common = { inventory: inventory.digest, target: target.name, offeredAt: runtime.clock.now() };
  return updateQuestions(session, (questions) => {
    const topic = (questions.replyTopics[target.name] ??= {
      name: `${REPLY_PREFIX}${runtime.randomHex(RANDOM_BYTES)}`,
      after: null,
      polledAt: 0,
      limited: 0,
    });
    return offers.slice(0, MAX_BUTTONS).map(({ place, choice }) => {
      const code = runtime.randomHex(RANDOM_BYTES);
      registerSecret(code);
      questions.codes.push({ ...common, place, choice, outage: outageOf(state, place), hash: hashOf(code) });
      questions.codes.splice(0, questions.codes.length - MAX_CODES);
      const { node } = parseNodeKey(place);
      const isAmbiguous = offers.some((other) => other.place !== place);
      const label = `${labelOf(choice, node)}${isAmbiguous ? ` (${node})` : ''}`;
      return { label, url: siblingUrl(topicUrl, topic.name), body: code };
    });
  });
}

/** Gives this session's alerts about a failed node their Review button. */
export function enableReviewButtons(session: Session): void {
  session.notifier.useButtons((target, notices) => {
    const places = new Set(notices.flatMap(({ action }) => action?.place ?? []));
    const offers = [...places].map((place) => ({ place, choice: { kind: 'review' } as const }));
    return isPhoneTarget(target) && offers.length > 0 ? createButtons(session, target, offers) : [];
  });
}
