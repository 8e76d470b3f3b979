/** Asks where alerts go, sends a test, and adds the target to the new inventory file. */

import type { Prompter } from '../../../../../cli/terminal/prompt.ts';
import { notify } from '../../../../../inventory/schema/notify.ts';
import { deliver } from '../../../../../tell/notify/deliver.ts';
import { testMessage } from '../../../../../tell/notify/message.ts';
import { FailedError, InputError } from '../../../../../util/errors.ts';
import { getOwn } from '../../../../../util/lists.ts';
import { withNotify } from '../../../inventory/edit-setup.ts';
import { editInventoryFile } from '../inventory-file.ts';
import type { InitContext, InitResult } from '../types.ts';
import { offerButtons, offerOfflineAccepted } from './buttons.ts';
import { storeSecret, trialOf, type DeviceEntry } from './device-entry.ts';

type AskTarget = (asker: Prompter) => Promise<DeviceEntry>;

/** Anyone who knows such a URL can send to it, so the URL is the secret. */
function bySecretUrl(kind: string, question: string): AskTarget {
  return async (asker) => ({
    secret: await asker.secret(`${question} (not shown):`),
    withReference: (url) => ({ [kind]: url }),
  });
}

const TARGETS: Readonly<Record<string, AskTarget>> = {
  ntfy: bySecretUrl('ntfy', 'URL of the topic, such as https://ntfy.sh/TOPIC'),
  async email(asker) {
    const to = await asker.ask('Recipient address:');
    const server = await asker.ask('Mail server, smtp://HOST:587 or smtps://HOST:465:');
    const user = await asker.ask('Login name (Enter for none):');
    const secret = user === '' ? '' : await asker.secret('Password (not shown):');
    const from = await asker.ask('Sender address:', user.includes('@') ? user : to);
    return {
      secret,
      withReference: (password) => ({
        email: { server, from, to, ...(user === '' ? {} : { user, password }) },
      }),
    };
  },
  async telegram(asker) {
    const secret = await asker.secret('Bot token (not shown):');
    const chat = await asker.ask('Chat ID:');
    return { secret, withReference: (token) => ({ telegram: { token, chat } }) };
  },
  async gotify(asker) {
    const url = await asker.ask('URL of the Gotify server:');
    const secret = await asker.secret('Application token (not shown):');
    return { secret, withReference: (token) => ({ gotify: { url, token } }) };
  },
  slack: bySecretUrl('slack', 'URL of the incoming webhook'),
  discord: bySecretUrl('discord', 'URL of the webhook'),
  webhook: bySecretUrl('webhook', 'URL of the webhook'),
};

/** Asks until a target has accepted a test alert, or the operator answers `none`. */
export async function offerAlertTarget(
  result: Pick<InitResult, 'draft' | 'tokenFile' | 'file'>,
  asker: Prompter,
  context: InitContext,
): Promise<void> {
  const { log } = context;
  const kinds = Object.keys(TARGETS).join(', ');
  log(`\nProxWarden alerts you when a guest or a node fails. Targets: ${kinds}.`);
  for (;;) {
    const kind = (await asker.ask('Where should alerts go?', 'none')).toLowerCase();
    if (kind === 'none' || kind === 'no') return;
    const entry = await getOwn(TARGETS, kind)?.(asker);
    if (entry === undefined) log(`Enter one of ${kinds}, or none.`);
    else if (await passesTest(entry, context)) {
      const withButtons = kind === 'ntfy' ? await offerButtons(entry.secret, asker, context) : null;
      const to = [storeSecret(withButtons ?? entry, kind, result, context)];
      editInventoryFile(result.file, (text) => withNotify(text, { to }));
      if (withButtons !== null) await offerOfflineAccepted(result.file, asker, context);
      return;
    }
  }
}

async function passesTest(entry: DeviceEntry, { invocation, log }: InitContext): Promise<boolean> {
  try {
    const { config, runtime } = trialOf(entry, (to) => notify.safeParse({ to: [to] }), invocation.runtime);
    for (const target of config.to ?? [])
      await deliver(target, testMessage(runtime.clock.now()), runtime, invocation.signal);
    log('A test alert was sent. Check that it has arrived; `proxwarden notify test` sends another.');
    return true;
  } catch (error) {
    if (!(error instanceof FailedError || error instanceof InputError)) throw error;
    log(`The target was not added: ${error.message}`);
    return false;
  }
}
