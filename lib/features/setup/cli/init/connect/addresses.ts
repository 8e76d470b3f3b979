/** Obtains the addresses of the nodes to set up, from flags or from prompts. */

import { parseEndpoint } from '../../../../../inventory/addresses.ts';
import type { Inventory } from '../../../../../model/inventory/inventory.ts';
import { InputError } from '../../../../../util/errors.ts';
import type { InitContext } from '../types.ts';
import { localNodeAddress } from './local-node.ts';

const INVALID = 'Invalid address. Enter HOST, HOST:PORT or https://HOST:PORT.';

/** Also accepts a URL copied from a browser: with a path, or with `http:`. */
function parseAddress(text: string): string | undefined {
  return text.includes('@')
    ? undefined
    : parseEndpoint(`https://${text.replace(/^https?:\/\//i, '').replace(/[/?#].*$/, '')}`);
}

/** `what` names the value, which is not echoed, since it may be or contain root's password. Throws InputError. */
export function endpointFromFlag(text: string, what: string): string {
  const url = parseAddress(text);
  if (url !== undefined) return url;
  throw new InputError(`${what} is not an API endpoint`, {
    hint: 'use https://HOST:8006, without a user or a password',
  });
}

export async function resolveEndpoints(context: InitContext, existing: Inventory | null): Promise<string[]> {
  const { flags, asker, invocation, log } = context;
  const given = flags.endpoint.map((text, index) =>
    endpointFromFlag(text, `value ${index + 1} of --endpoint`),
  );
  if (given.length > 0 || asker === null) return [...new Set(given)];
  const [home, another] = Object.values(existing?.clusters ?? {});
  const known = another === undefined ? home : undefined;
  const own = known === undefined ? await localNodeAddress(invocation.runtime) : undefined;
  const question =
    known === undefined
      ? `Address of one node${own === undefined ? ', for example 10.0.0.11' : ''}:`
      : `Address of one node, or Enter to search for new guests in ${known.name}:`;
  for (;;) {
    const answer = await asker.ask(question, own);
    if (answer === '' && known !== undefined) return [...known.endpoints];
    const url = parseAddress(answer);
    if (url !== undefined) return [url];
    log(INVALID);
  }
}

/** The endpoint of the node that takes the guests of a stand-alone node; null: there is none yet. */
export async function askForPeer(node: string, { asker, flags, log }: InitContext): Promise<string | null> {
  if (asker === null || flags.yes) return null;
  log(`\n${node} is a stand-alone node, so its guests need a second node to fail over to.`);
  for (;;) {
    const answer = await asker.ask('Address of the second node (Enter for none):');
    if (answer === '') return null;
    const url = parseAddress(answer);
    if (url !== undefined) return url;
    log(INVALID);
  }
}
