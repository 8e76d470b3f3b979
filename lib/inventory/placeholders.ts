/** Finds the manual's examples in place of an ntfy topic, a heartbeat URL or an API token. Reads those secrets. */

import type { Inventory } from '../model/inventory/inventory.ts';
import type { NotifyTarget } from '../model/inventory/notify.ts';
import type { UrlRef } from '../model/inventory/references.ts';
import type { Runtime } from '../model/runtime.ts';
import { readOrEmpty } from './secrets.ts';

/** Those of earlier releases too. `pw-` remains of the manual's command if openssl is missing. */
const TOPICS = /^(secret-topic|topic|my-topic|my-secret-topic|a-topic-that-nobody-guesses|pw-|pw-\$.*)$/i;
const HEARTBEAT = /\/your-uuid\/?$/i;
const TOKEN = /=(value|secret|uuid)$/i;

export interface Placeholder {
  readonly text: string;
  readonly fix: string;
}

/** A secret that cannot be read is skipped, since its use reports that. */
export function findPlaceholders(
  { notify, heartbeat, clusters }: Pick<Inventory, 'notify' | 'heartbeat' | 'clusters'>,
  env: Runtime['env'],
): Placeholder[] {
  const found = notify.to.flatMap((target) => publishedTopic(target, env) ?? []);
  if (heartbeat !== null && HEARTBEAT.test(readOrEmpty(heartbeat, env)))
    found.push({
      text: 'the heartbeat has the example URL of the manual, so no monitor gets its calls',
      fix: 'set heartbeat.url to the URL that your monitor shows',
    });
  for (const { name, credentials } of Object.values(clusters))
    if (credentials.kind === 'token' && TOKEN.test(readOrEmpty(credentials.token, env)))
      found.push({
        text: `the API token of ${name} has the example value of the manual`,
        fix: `write the value that Proxmox VE showed when it created the token into ${placeOf(credentials.token)}`,
      });
  return found;
}

/** A topic with a token is protected by its server, so its name need not be secret. */
export function publishedTopic({ name, via }: NotifyTarget, env: Runtime['env']): Placeholder | null {
  if (via.kind !== 'webhook' && (via.kind !== 'ntfy' || via.token !== undefined)) return null;
  const url = readOrEmpty(via.url, env).trim();
  if (!URL.canParse(url)) return null;
  const { hostname, pathname } = new URL(url);
  const topic = pathname.split('/').findLast((part) => part !== '') ?? '';
  if (!TOPICS.test(topic) || (via.kind === 'webhook' && hostname !== 'ntfy.sh')) return null;
  return {
    text: `the notification target ${name} has an example topic of the manual, so anybody can read and forge its alerts`,
    fix: `replace the topic in ${placeOf(via.url)} with the output of \`openssl rand -hex 16\`, and subscribe to the new one`,
  };
}

function placeOf(ref: UrlRef): string {
  return ref.kind === 'url' ? 'its URL' : ref.kind === 'env' ? `the variable ${ref.name}` : ref.path;
}

export function placeholderWarnings(inventory: Inventory, env: Runtime['env']): string[] {
  return findPlaceholders(inventory, env).map(({ text, fix }) => `${text} → ${fix}`);
}
