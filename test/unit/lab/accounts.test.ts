/** Tests users, roles and tokens that root creates by API: the responses as measured on 9.2, and the new token's privileges. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import * as z from 'zod';
import { Lab } from '../../../lib/lab/lab.ts';
import type { LabResponse } from '../../../lib/lab/types.ts';
import { VirtualClock } from '../../../lib/lab/virtual-clock.ts';
import { password } from '../../secrets.ts';
import { countingHex, dataOf, WORLD } from '../../support/lab/world.ts';

const ROOT = password('root');
const Ticket = z.object({ ticket: z.string(), CSRFPreventionToken: z.string() });
type Form = Readonly<Record<string, string>>;

async function asRoot(t: TestContext, pve: 8 | 9 = 9) {
  const clock = new VirtualClock();
  const users = [{ id: 'root@pam', password: ROOT, privileges: { '/': ['*'] } }];
  const lab = new Lab({ clock, world: { ...WORLD, pve, users }, randomHex: countingHex() });
  t.after(() => lab.close());
  const ask = (method: string, path: string, form: Form = {}, headers: Form = {}): Promise<LabResponse> => {
    const text = new URLSearchParams(form).toString();
    const [query, body] = method === 'POST' || method === 'PUT' ? ['', text] : [text && `?${text}`, ''];
    return clock.run(lab.handle('pve1', { method, path: `/api2/json${path}${query}`, headers, body }));
  };
  const login = await ask('POST', '/access/ticket', { username: 'root@pam', password: ROOT });
  const { ticket, CSRFPreventionToken: csrfpreventiontoken } = Ticket.parse(dataOf(login));
  const headers = { cookie: `PVEAuthCookie=${encodeURIComponent(ticket)}`, csrfpreventiontoken };
  const root = async (method: string, path: string, form?: Form): Promise<[number, unknown]> => {
    const answer = await ask(method, path, form, headers);
    return [answer.status, answer.status === 200 ? dataOf(answer) : answer.statusText];
  };
  return { lab, ask, root };
}

test('creating an existing account object is refused as on a real cluster', async (t) => {
  const { root, ask } = await asRoot(t);
  const twice = async (path: string, form: Form): Promise<unknown> => {
    assert.equal((await root('POST', path, form))[0], 200);
    return root('POST', path, form);
  };
  assert.deepEqual(await twice('/access/roles', { roleid: 'ProxWarden', privs: 'VM.Audit,VM.Backup' }), [
    500,
    "create role failed: role 'ProxWarden' already exists",
  ]);
  assert.deepEqual(await twice('/access/users', { userid: 'new@pve' }), [
    500,
    "create user failed: user 'new@pve' already exists",
  ]);
  assert.deepEqual(await twice('/pools', { poolid: 'proxwarden-test' }), [
    500,
    "create pool failed: pool 'proxwarden-test' already exists",
  ]);
  const [, made] = await root('POST', '/access/users/new@pve/token/cli', { privsep: '0' });
  const { value, ...rest } = z.looseObject({ value: z.string() }).parse(made);
  assert.deepEqual(rest, { 'full-tokenid': 'new@pve!cli', info: { privsep: '0' } });
  assert.deepEqual(await root('POST', '/access/users/new@pve/token/cli', { privsep: '0' }), [
    400,
    'Parameter verification failed.',
  ]);
  const headers = { authorization: `PVEAPIToken=new@pve!cli=${value}` };
  const held = async (): Promise<unknown> => dataOf(await ask('GET', '/access/permissions', {}, headers));
  assert.deepEqual(await held(), {});
  // This also works for a storage that does not exist.
  const grant = (path: string, more: Form = {}): Promise<[number, unknown]> =>
    root('PUT', '/access/acl', { path, roles: 'ProxWarden', users: 'new@pve', ...more });
  assert.deepEqual(
    [await grant('/storage/none'), await grant('/', { propagate: '0' })],
    [
      [200, null],
      [200, null],
    ],
  );
  const both = { 'VM.Audit': 1, 'VM.Backup': 1 };
  assert.deepEqual(await held(), { '/': { 'VM.Audit': 0, 'VM.Backup': 0 }, '/storage/none': both });
  assert.deepEqual((await root('GET', '/access/permissions', { userid: 'new@pve' }))[1], await held());
  assert.equal((await root('DELETE', '/access/users/new@pve'))[0], 200);
  assert.equal((await ask('GET', '/version', {}, headers)).status, 401);
});

test('a role cannot contain a privilege that the release does not have', async (t) => {
  for (const [pve, privs] of [
    [8, 'VM.GuestAgent.Audit'],
    [9, 'VM.Monitor'],
  ] as const) {
    const { root } = await asRoot(t, pve);
    assert.equal((await root('POST', '/access/roles', { roleid: 'X', privs }))[0], 400);
  }
});
