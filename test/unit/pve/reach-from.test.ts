import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RequestError } from '../../../lib/pve/http/failure.ts';
import type { Login } from '../../../lib/pve/http/tickets.ts';
import { nodeMethods } from '../../../lib/pve/resources/nodes.ts';

const timeout = (outcome: 'unknown' | 'not-sent'): RequestError =>
  new RequestError('no response in time', { failure: 'timeout', outcome });

const unused = (): never => assert.fail('only the current endpoint is asked');

for (const [what, query, status, result] of [
  ['the witness still responds', timeout('unknown'), null, 'unreachable'],
  ['the witness has stopped responding', timeout('unknown'), timeout('unknown'), 'unclear'],
  ['the query never reached the witness', timeout('not-sent'), null, 'unclear'],
] as const)
  test(`a query that times out counts as ${result} if ${what}`, async () => {
    const send: Login['send'] = async (_endpoint, call, schema) => {
      const error = call.path.endsWith('/query-url-metadata') ? query : status;
      if (error !== null) throw error;
      return schema.parseAsync({});
    };
    const api = nodeMethods(
      {
        current: () => 'https://192.0.2.12:8006',
        sendTo: unused,
        read: unused,
        write: unused,
        recentlyUnresponsive: unused,
      },
      { send, note: unused, nodeAt: unused },
      { endpoints: [], sendAnonymously: unused },
    );
    assert.equal((await api.reachFrom('pve2', 'https://192.0.2.11:8006/')).result, result);
  });
