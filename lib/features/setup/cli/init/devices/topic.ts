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
  const { origin, host, pathname, protocol } = new URL(url);
  // An https link would open the browser, whose tab shows the test but no later alert. The iOS app takes no link.
  const link = `ntfy://${host}${pathname}${protocol === 'http:' ? '?secure=false' : ''}`;
  log("\nSubscribe in the ntfy app, not in a browser. The topic's name is a password.");
  if (io.ascii !== true) {
    log('On Android, scan this code, and open its link with ntfy:');
    io.err(renderUnicodeCompact(link, { border: 2 }));
  }
  log(`${io.ascii === true ? 'Tap' : 'On iOS, tap'} + in the app, and enter:`);
  log(`  Topic:  ${pathname.slice(1)}`);
  log(`  Server: ${origin}`);
  log('The test that follows must appear on the lock screen.');
  await asker.ask('Subscribe, lock your phone, and press Enter:');
  return url;
}
