/** Generates an ntfy topic, and lets the operator subscribe to it. */

import { renderUnicodeCompact } from 'uqr';
import type { Prompter } from '../../../../../cli/terminal/prompt.ts';
import { RANDOM_BYTES, siblingUrl } from '../../../../phone/model/channel.ts';
import type { InitContext } from '../types.ts';

/** A server gets a new topic. Any other answer is returned unchanged, and may be the URL of the operator's own topic. */
export function topicAt(answer: string, asker: Prompter, context: InitContext): Promise<string> {
  const url = answer.includes('://') ? answer : `https://${answer}`;
  // A word without a dot is more likely a topic's name than a server's.
  const isServer = /^https?:\/\/[^/@\s]+\/?$/i.test(url) && /[.:]/.test(answer) && URL.canParse(url);
  return isServer ? subscribeToNewTopic(url, asker, context) : Promise.resolve(answer);
}

/** Returns the topic's URL. It is shown before its first use, which makes it a secret that all output hides. */
export async function subscribeToNewTopic(
  server: string,
  asker: Prompter,
  { invocation: { io, runtime }, log }: InitContext,
): Promise<string> {
  const url = siblingUrl(server, `pw-${runtime.randomHex(RANDOM_BYTES)}`);
  log('\nSubscribe to this topic in the ntfy app. Its name is a password.');
  if (io.ascii !== true) io.err(renderUnicodeCompact(url, { border: 2 }));
  log(`  ${url}`);
  await asker.ask('Press Enter when you have subscribed:');
  return url;
}
