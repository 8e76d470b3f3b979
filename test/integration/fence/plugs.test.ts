/** Tests Shelly, Tasmota and a node with two power supplies, against HTTP servers that follow the devices' manuals. */

import assert from 'node:assert/strict';
import { createHash, X509Certificate } from 'node:crypto';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createHttps } from 'node:https';
import { test, type TestContext } from 'node:test';
import { Agent } from 'undici';
import { systemRuntime } from '../../../lib/cli/system-runtime.ts';
import { digestAuthorization } from '../../../lib/fence/digest-auth.ts';
import { fenceDrivers, powerSwitches } from '../../../lib/fence/driver.ts';
import { readPowerOnBehavior } from '../../../lib/fence/power-on-state.ts';
import type { PowerSwitch } from '../../../lib/fence/switch.ts';
import { loadInventory } from '../../../lib/inventory/load.ts';
import type { FenceConfig } from '../../../lib/model/inventory/fence.ts';
import { execFile } from '../../../lib/system/exec.ts';
import { systemClock } from '../../../lib/util/clock.ts';
import { password } from '../../secrets.ts';
import { container, folder, HEAD } from '../../support/inventory/folder.ts';
import { closedPort, identity, listen, type Identity } from '../../support/observe/probe-helpers.ts';

/** Loads an inventory with `fence: [ … ]` for pve1, and returns the resolved fences. */
function configs(t: TestContext, yaml: string): readonly FenceConfig[] {
  const text = `${HEAD}nodes: { pve1: { fence: [${yaml}] } }\ncontainers:\n${container('dns', 101, '')}`;
  return (
    loadInventory(folder(t, { 'a.yaml': text }), { env: {} }).clusters['home']?.nodes['pve1']?.fence ?? []
  );
}

function runtime(t: TestContext) {
  const agent = new Agent();
  t.after(() => agent.close());
  return {
    clock: systemClock,
    env: { PLUG: password('plug'), OTHER: password('other') },
    httpDispatcher: () => Promise.resolve(agent),
    dispatcher: () => Promise.resolve(agent),
    exec: execFile,
    randomHex: (bytes: number) => 'c1'.repeat(bytes),
  };
}

function only(t: TestContext, yaml: string): PowerSwitch {
  const [first] = powerSwitches(configs(t, yaml), runtime(t));
  assert.ok(first !== undefined);
  return first;
}

interface Device {
  on: boolean;
  /** The device accepts commands but does nothing. */
  stuck: boolean;
  readonly asked: string[];
  readonly address: string;
}

type Serve = (url: string, request: IncomingMessage, response: ServerResponse, device: Device) => unknown;

async function device(t: TestContext, serve: Serve): Promise<Device> {
  const asked: string[] = [];
  const server = createServer((request, response) => {
    asked.push(`${request.method ?? ''} ${request.url ?? ''}`);
    const body = serve(request.url ?? '', request, response, made);
    response.end(JSON.stringify(body));
  });
  const made: Device = { on: true, stuck: false, asked, address: `127.0.0.1:${await listen(t, server)}` };
  return made;
}

function turn(target: Device, to: 'on' | 'off' | undefined): void {
  if (to !== undefined && !target.stuck) target.on = to === 'on';
}

/** Gen1: https://shelly-api-docs.shelly.cloud/gen1/#shelly-plug-plugs-relay-0 */
const gen1: Serve = (url, _, response, plug) => {
  const { pathname, searchParams } = new URL(url, 'http://plug');
  if (pathname !== '/relay/1') return response.writeHead(404) && 'Not Found';
  turn(
    plug,
    searchParams.get('turn') === 'off' ? 'off' : searchParams.get('turn') === 'on' ? 'on' : undefined,
  );
  return { ison: plug.on, has_timer: false, overpower: false, source: 'http' };
};

const REALM = 'shellyplusplugs-a8032ab1fe78';
const NONCE = '1717766218';

/** Gen2+: its RPC over HTTP, and its authentication when a password is set. */
const gen2 =
  (secret: string | null): Serve =>
  (url, request, response, plug) => {
    if (secret !== null && !loggedIn(request, secret)) {
      response.writeHead(401, {
        'www-authenticate': `Digest qop="auth", realm="${REALM}", nonce="${NONCE}", algorithm=SHA-256`,
      });
      return null;
    }
    const { pathname, searchParams } = new URL(url, 'http://plug');
    if (searchParams.get('id') !== '0') return response.writeHead(500) && { code: -105 };
    if (pathname === '/rpc/Switch.GetStatus') return { id: 0, source: 'HTTP', output: plug.on, apower: 0.0 };
    assert.equal(pathname, '/rpc/Switch.Set');
    const before = plug.on;
    turn(plug, searchParams.get('on') === 'true' ? 'on' : 'off');
    return { was_on: before };
  };

function loggedIn({ headers, method, url }: IncomingMessage, secret: string): boolean {
  const field = (name: string): string =>
    new RegExp(`\\b${name}="?([^",]+)"?`).exec(headers.authorization ?? '')?.[1] ?? '';
  const of = (text: string): string => createHash('sha256').update(text).digest('hex');
  const expected = of(
    `${of(`admin:${REALM}:${secret}`)}:${NONCE}:${field('nc')}:${field('cnonce')}:auth:${of(`${method}:${url}`)}`,
  );
  return field('response') === expected && field('uri') === url;
}

interface TasmotaSettings {
  /** The number of the relay that powers the node. `relays` is the total. */
  readonly relay?: number;
  readonly relays?: number;
  /** The field is POWER1 although there is only one relay. */
  readonly setOption26?: boolean;
  /** StateText1 and StateText2; null: a firmware without that command. */
  readonly words?: readonly [string, string] | null;
  readonly login?: string;
}

/**
 * https://tasmota.github.io/docs/Commands/#with-web-requests, and its check of `Referer` (since 9.5, SetOption128): the header
 * has to begin with the device's own host name or address, whatever name the URL has.
 */
const tasmota =
  ({ relay = 1, relays = 1, setOption26 = false, words, login }: TasmotaSettings = {}): Serve =>
  (url, request, response, plug) => {
    if (!/^http:\/\/(127\.0\.0\.1|tasmota-4F2A)\b/.test(request.headers.referer ?? ''))
      return response.destroy() && null;
    if (
      login !== undefined &&
      request.headers.authorization !== `Basic ${Buffer.from(login).toString('base64')}`
    )
      return response.writeHead(401) && { WARNING: 'Need user=<username>&password=<password>' };
    const { pathname, searchParams } = new URL(url, 'http://plug');
    assert.equal(pathname, '/cm');
    const [command = '', argument] = (searchParams.get('cmnd') ?? '').toUpperCase().split(' ');
    const [off, on] = words ?? ['OFF', 'ON'];
    const field = (nth: number): string => (relays > 1 || setOption26 ? `POWER${nth}` : 'POWER');
    const state = (nth: number) => [field(nth), nth === relay && !plug.on ? off : on] as const;
    const all = Array.from({ length: relays }, (_, index) => state(index + 1));
    if (command === 'STATE') return { Uptime: '0T00:03:29', ...Object.fromEntries(all), Wifi: { AP: 1 } };
    if (command === 'STATETEXT' && words !== null)
      return { StateText1: off, StateText2: on, StateText3: 'TOGGLE', StateText4: 'HOLD' };
    const [, number = '1'] = /^POWER(\d*)$/.exec(command) ?? [null, '0'];
    const nth = Number(number || '1');
    if (nth < 1 || nth > relays) return { Command: 'Unknown' };
    if (nth === relay) turn(plug, argument === 'OFF' ? 'off' : argument === 'ON' ? 'on' : undefined);
    return Object.fromEntries([state(nth)]);
  };

/** https://developers.home-assistant.io/docs/api/rest/ */
const homeAssistant =
  (state: (plug: Device) => object = (plug) => ({ state: plug.on ? 'on' : 'off' })): Serve =>
  (url, request, response, plug) => {
    if (request.headers.authorization !== `Bearer ${password('plug')}`)
      return response.writeHead(401) && '401: Unauthorized';
    if (url === '/api/states/switch.pve1')
      return { entity_id: 'switch.pve1', attributes: {}, ...state(plug) };
    turn(plug, url === '/api/services/switch/turn_off' ? 'off' : 'on');
    return [];
  };

const behindHomeAssistant = (at: string, login = 'token: env:PLUG'): string => {
  const order = (to: string): string =>
    `{ url: "http://${at}/api/services/switch/turn_${to}", method: POST, body: '{"entity_id":"switch.pve1"}' }`;
  return `{ http: { off: ${order('off')}, on: ${order('on')}, status: { url: "http://${at}/api/states/switch.pve1", field: state, off: "off" }, ${login} } }`;
};

const DEVICES: readonly (readonly [string, Serve, (at: string) => string, RegExp])[] = [
  ['Shelly gen 1', gen1, (at) => `{ shelly: { host: "${at}", gen: 1, relay: 1 } }`, /^shelly ison=false$/],
  ['Shelly gen 2', gen2(null), (at) => `{ shelly: { host: "${at}", gen: 2 } }`, /^shelly output=false$/],
  [
    'Shelly gen 3 with a password',
    gen2(password('plug')),
    (at) => `{ shelly: { host: "${at}", gen: 3, password: env:PLUG } }`,
    /^shelly output=false$/,
  ],
  ['Tasmota', tasmota(), (at) => `{ tasmota: { host: "${at}" } }`, /^tasmota POWER=OFF$/],
  [
    'Tasmota under a host name that it does not know',
    tasmota(),
    (at) => `{ tasmota: { host: "${at.replace('127.0.0.1', 'localhost')}" } }`,
    /^tasmota POWER=OFF$/,
  ],
  [
    'Tasmota with one relay and an explicit relay number',
    tasmota(),
    (at) => `{ tasmota: { host: "${at}", relay: 1 } }`,
    /^tasmota POWER=OFF$/,
  ],
  [
    'Tasmota with one relay and SetOption26',
    tasmota({ setOption26: true }),
    (at) => `{ tasmota: { host: "${at}" } }`,
    /^tasmota POWER1=OFF$/,
  ],
  [
    'Tasmota with custom state texts',
    tasmota({ words: ['Aus', 'An'] }),
    (at) => `{ tasmota: { host: "${at}" } }`,
    /^tasmota POWER=Aus$/,
  ],
  [
    'a firmware that has no StateText',
    tasmota({ words: null }),
    (at) => `{ tasmota: { host: "${at}" } }`,
    /^tasmota POWER=OFF$/,
  ],
  [
    'Tasmota with several relays and a password',
    tasmota({ relay: 2, relays: 4, login: `admin:${password('plug')}` }),
    (at) => `{ tasmota: { host: "${at}", relay: 2, password: env:PLUG } }`,
    /^tasmota POWER2=OFF$/,
  ],
  ['a plug behind Home Assistant', homeAssistant(), (at) => behindHomeAssistant(at), /^http state=off$/],
];
for (const [what, serve, yaml, detail] of DEVICES)
  test(`${what}: reads the status, powers off, and powers on again`, async (t) => {
    const plug = await device(t, serve);
    const fence = only(t, yaml(plug.address));
    assert.equal((await fence.status()).power, 'on');
    await fence.off();
    await fence.off();
    const read = await fence.status();
    assert.deepEqual([plug.on, read.power], [false, 'off']);
    assert.match(`${fence.name} ${read.detail}`, detail);
    await fence.on?.();
    assert.equal((await fence.status()).power, 'on');
    assert.doesNotMatch(plug.asked.join(), new RegExp(password('plug')), 'no URL contains the secret');
  });

test('a Shelly with a missing or wrong password reports unknown with the reason, and is not switched', async (t) => {
  const plug = await device(t, gen2('another'));
  const none = only(t, `{ shelly: { host: "${plug.address}", gen: 2 } }`);
  assert.match((await none.status()).detail, /a password is required \(401\)$/);
  const wrong = only(t, `{ shelly: { host: "${plug.address}", gen: 2, password: env:PLUG } }`);
  assert.deepEqual((await wrong.status()).power, 'unknown');
  await assert.rejects(
    wrong.off(),
    /did not accept the command: authentication failed for user admin \(401\)/,
  );
  assert.equal(plug.on, true);
});

const UNKNOWN: readonly (readonly [string, Serve, (at: string) => string, RegExp])[] = [
  [
    'several relays without a relay number',
    tasmota({ relay: 2, relays: 2 }),
    (at) => `{ tasmota: { host: "${at}" } }`,
    /the plug has several relays; set `relay`/,
  ],
  [
    'a relay that does not exist',
    tasmota(),
    (at) => `{ tasmota: { host: "${at}", relay: 2 } }`,
    /the response has no field POWER2/,
  ],
  [
    'the same state text for on and off',
    tasmota({ words: ['OFF', 'OFF'] }),
    (at) => `{ tasmota: { host: "${at}" } }`,
    /the plug uses the same text for on and off/,
  ],
  [
    'a plug that Home Assistant cannot reach',
    homeAssistant(() => ({ state: 'unavailable' })),
    (at) => behindHomeAssistant(at),
    /^state=unavailable$/,
  ],
  [
    'a plug whose state is only assumed',
    homeAssistant(() => ({ state: 'off', attributes: { assumed_state: true } })),
    (at) => behindHomeAssistant(at),
    /^state=off, but Home Assistant marks this as an assumed state$/,
  ],
  [
    'an invalid token',
    homeAssistant(),
    (at) => behindHomeAssistant(at, 'token: env:OTHER'),
    /the token was rejected \(401\)$/,
  ],
  [
    'the wrong authentication header',
    homeAssistant(),
    (at) => behindHomeAssistant(at, 'headers: { X-Api-Key: env:PLUG }'),
    /the credentials in the headers were rejected \(401\)$/,
  ],
];
for (const [what, serve, yaml, detail] of UNKNOWN)
  test(`status is unknown, not off: ${what}`, async (t) => {
    const plug = await device(t, serve);
    plug.on = false;
    const read = await only(t, yaml(plug.address)).status();
    assert.equal(read.power, 'unknown', read.detail);
    assert.match(read.detail, detail);
  });

test('uses the device’s own text for off, even if the state texts are swapped', async (t) => {
  const plug = await device(t, tasmota({ words: ['ON', 'OFF'] }));
  const fence = only(t, `{ tasmota: { host: "${plug.address}" } }`);
  assert.equal((await fence.status()).power, 'on');
  await fence.off();
  assert.deepEqual(await fence.status(), { power: 'off', detail: 'POWER=ON' });
});

test('sends a secret header unchanged', async (t) => {
  const keys: unknown[] = [];
  const plug = await device(t, (_, request) => {
    keys.push(request.headers['x-kvmd-passwd']);
    return { result: { leds: { power: false } } };
  });
  const fence = only(
    t,
    `{ http: { off: "http://${plug.address}/off", status: { url: "http://${plug.address}/", field: result.leds.power, off: false }, headers: { X-KVMD-Passwd: env:PLUG } } }`,
  );
  assert.equal((await fence.status()).power, 'off');
  assert.deepEqual(keys, [password('plug')]);
});

test('the wrong Shelly generation reports unknown, never off', async (t) => {
  const plug = await device(t, gen2(null));
  const fence = only(t, `{ shelly: { host: "${plug.address}", gen: 1 } }`);
  assert.equal((await fence.status()).power, 'unknown');
});

test('digest authentication matches RFC 7616 (section 3.9.1), and rejects unsupported challenges', () => {
  const request = {
    challenge:
      'Digest realm="http-auth@example.org", qop="auth, auth-int", algorithm=SHA-256, nonce="7ypf/xlj9XXwfDPEoM4URrv/xwf94BcCAzFZH4GiTo0v", opaque="FQhe/qaU925kfnzjCev0ciny7QMkPqMAFRtzCUYo5tdS"',
    method: 'GET',
    uri: '/dir/index.html',
    user: 'Mufasa',
    password: 'Circle of Life',
    cnonce: 'f2/wE4q74E6zIJEtWaHKaf5wv/H5QzzpXusqGemxURZJ',
  };
  assert.match(
    digestAuthorization(request) ?? '',
    /response="753927fa0e85d155564e2e272a28d1802ca10daf4496794697cf8db5856cb6c1"/,
  );
  assert.match(
    digestAuthorization({ ...request, challenge: request.challenge.replace('SHA-256', 'MD5') }) ?? '',
    /response="8ca523f5e9506fed4657c9700eebdbec"/,
  );
  for (const challenge of [
    'Basic realm="x"',
    'Digest realm="x", nonce="y"',
    'Digest realm="x", nonce="y", qop="auth", algorithm=SHA-512',
  ])
    assert.equal(digestAuthorization({ ...request, challenge }), null);
});

test('a node with two power supplies is off only if both plugs report off', async (t) => {
  const [left, right] = [await device(t, gen2(null)), await device(t, tasmota())];
  const fence = only(
    t,
    `{ all: [{ shelly: { host: "${left.address}", gen: 2 } }, { tasmota: { host: "${right.address}" } }] }`,
  );
  right.stuck = true;
  await fence.off();
  assert.deepEqual([left.on, right.on], [false, true]);
  assert.deepEqual(await fence.status(), {
    power: 'on',
    detail: '1. shelly off (output=false), 2. tasmota on (POWER=ON)',
  });
  right.stuck = false;
  await fence.off();
  assert.equal((await fence.status()).power, 'off');
  await fence.on?.();
  assert.deepEqual([left.on, right.on], [true, true]);
});

test('switches the second plug even if the first does not respond, and reports unknown', async (t) => {
  const left = await device(t, gen2(null));
  const fence = only(
    t,
    `{ all: [{ tasmota: { host: "127.0.0.1:${await closedPort()}" } }, { shelly: { host: "${left.address}", gen: 2 } }] }`,
  );
  await assert.rejects(fence.off(), /^FailedError: 1\. tasmota: the plug at .* did not accept the command/);
  assert.equal(left.on, false);
  assert.equal((await fence.status()).power, 'unknown');
});

test('the drivers for automatic fencing cannot power on (invariant 5)', (t) => {
  const every = configs(
    t,
    '{ shelly: { host: a, gen: 2 } }, { tasmota: { host: b } }, { http: { on: "http://c/on", off: "http://c/off", status: { url: "http://c/", field: x, off: 0 } } }, { agent: { name: fence_ipmilan } }, { redfish: { url: "https://d", user: u, password: env:PLUG } }, { all: [{ tasmota: { host: e } }, { tasmota: { host: f } }] }, manual',
  );
  const given = runtime(t);
  assert.equal(fenceDrivers(every, given).length, 6);
  for (const driver of fenceDrivers(every, given))
    assert.deepEqual(
      Object.entries(driver)
        .flatMap(([key, value]) => (typeof value === 'function' ? key : []))
        .toSorted(),
      ['off', 'status'],
      driver.name,
    );
  for (const { name, on } of powerSwitches(every, given)) assert.notEqual(on, null, name);
});

/** The device's settings, by request. */
const AFTER_A_CUT: readonly (readonly [string, string, object, string[]])[] = [
  [
    '{ shelly: { host: "AT", gen: 1 } }',
    '/settings/relay/0',
    { default_state: 'on' },
    ['shelly: default_state=on'],
  ],
  ['{ shelly: { host: "AT", gen: 1 } }', '/settings/relay/0', { default_state: 'last' }, []],
  [
    '{ shelly: { host: "AT", gen: 3, relay: 1 } }',
    '/rpc/Switch.GetConfig?id=1',
    { id: 1, initial_state: 'match_input' },
    ['shelly: initial_state=match_input'],
  ],
  ['{ shelly: { host: "AT", gen: 2 } }', '/rpc/Switch.GetConfig?id=0', { initial_state: 'restore_last' }, []],
  ['{ tasmota: { host: "AT" } }', '/cm?cmnd=PowerOnState', { PowerOnState: 1 }, ['tasmota: PowerOnState=1']],
  ['{ shelly: { host: "AT", gen: 1 } }', '/settings/relay/0', { default_state: 'last', auto_on: 0 }, []],
  [
    '{ shelly: { host: "AT", gen: 1 } }',
    '/settings/relay/0',
    { default_state: 'last', auto_on: 30 },
    ['shelly: auto_on=30'],
  ],
  [
    '{ shelly: { host: "AT", gen: 2 } }',
    '/rpc/Switch.GetConfig?id=0',
    { initial_state: 'off', auto_on: true },
    ['shelly: auto_on=true'],
  ],
  [
    '{ tasmota: { host: "AT" } }',
    '/cm?cmnd=PowerOnState /cm?cmnd=SetOption0',
    { PowerOnState: 3, SetOption0: 'ON' },
    [],
  ],
  [
    '{ tasmota: { host: "AT" } }',
    '/cm?cmnd=PowerOnState /cm?cmnd=SetOption0',
    { PowerOnState: 3, SetOption0: 'OFF' },
    ['tasmota: SetOption0=OFF'],
  ],
  ['{ tasmota: { host: "AT" } }', '/cm?cmnd=PowerOnState', { Command: 'Unknown' }, []],
];
for (const [yaml, path, says, expected] of AFTER_A_CUT)
  test(`reads the power-on behavior from ${JSON.stringify(says)}`, async (t) => {
    const plug = await device(t, () => says);
    const { powerOnSettings: found, staysOff } = await readPowerOnBehavior(
      configs(t, yaml.replace('AT', plug.address)),
      runtime(t),
      undefined,
    );
    assert.deepEqual([plug.asked, found], [path.split(' ').map((each) => `GET ${each}`), expected]);
    assert.equal(staysOff, expected.length === 0 && !('Command' in says));
  });

test('a Shelly that redirects to HTTPS is switched with its pinned certificate, and with no other', async (t) => {
  const [own, other] = [await identity(), await identity()];
  let output = true;
  const secure = createHttps(own, ({ url = '' }, response) => {
    if (url.includes('on=false')) output = false;
    response.end(JSON.stringify({ output }));
  });
  const plain = createServer((_, response) =>
    response.writeHead(307, { location: 'https://127.0.0.1/' }).end(),
  );
  const [securePort, plainPort] = [await listen(t, secure), await listen(t, plain)];
  const driver = (yaml: string): PowerSwitch =>
    powerSwitches(configs(t, yaml), systemRuntime({}))[0] ?? assert.fail();
  const pin = ({ cert }: Identity): string =>
    `tls: { fingerprint: '${new X509Certificate(cert).fingerprint256}' }`;
  const shelly = (id: Identity): PowerSwitch =>
    driver(`{ shelly: { host: '127.0.0.1:${securePort}', gen: 3, ${pin(id)} } }`);
  const http = (origin: string): string =>
    `{ http: { off: { url: '${origin}/?on=false' }, status: { url: '${origin}/', field: output, off: false }, ${pin(own)} } }`;

  const { detail } = await driver(`{ shelly: { host: '127.0.0.1:${plainPort}', gen: 3 } }`).status();
  assert.match(detail, /redirects to HTTPS; pin its certificate/);
  await assert.rejects(shelly(other).off(), /its certificate fingerprint is/);
  assert.equal((await driver(http(`https://127.0.0.1:${securePort}`)).status()).power, 'on');
  await shelly(own).off();
  assert.equal((await shelly(own).status()).power, 'off');
  assert.throws(() => configs(t, http('http://127.0.0.1')), /requires an https URL/);
});

for (const scheme of ['http', 'https'])
  test(`a plug that redirects to another host over ${scheme} has no state, and that host gets no request`, async (t) => {
    const id = await identity();
    const other = (scheme === 'https' ? createHttps(id) : createServer()).on(
      'request',
      (_, response: ServerResponse) => response.end('{"output":false}'),
    );
    let [connections, redirects] = [0, 0];
    other.on('connection', () => (connections += 1));
    const origin = `${scheme}://127.0.0.2:${await listen(t, other, '127.0.0.2')}`;
    const redirect = ({ url = '' }: IncomingMessage, response: ServerResponse): void => {
      redirects += 1;
      response.writeHead(307, { location: origin + url }).end();
    };
    // The other host even has the pinned certificate.
    const pin = `, tls: { fingerprint: '${new X509Certificate(id.cert).fingerprint256}' }`;
    for (const [server, tls] of [
      [createServer(redirect), ''],
      [createHttps(id, redirect), pin],
    ] as const) {
      const yaml = `{ shelly: { host: '127.0.0.1:${await listen(t, server)}', gen: 3${tls} } }`;
      const plug = powerSwitches(configs(t, yaml), systemRuntime({}))[0] ?? assert.fail();
      assert.equal((await plug.status()).power, 'unknown');
      await assert.rejects(plug.off(), /did not accept the command/);
    }
    assert.deepEqual({ connections, redirects }, { connections: 0, redirects: 4 });
  });

test('a brief 429 is waited out, and a lasting one is reported', async (t) => {
  let [now, busyUntil, commands] = [0, 2_000, 0];
  const server = createServer((_, response) => {
    if (now >= busyUntil) commands += 1;
    response.writeHead(now < busyUntil ? 429 : 200).end('{}');
  });
  const yaml = `{ shelly: { host: '127.0.0.1:${await listen(t, server)}', gen: 3 } }`;
  // Only the waits between the attempts pass; the timeout does not.
  const sleep = (ms: number): Promise<void> =>
    new Promise((resolve) => (ms < 5_000 ? resolve(void (now += ms)) : undefined));
  const [plug] = powerSwitches(configs(t, yaml), { ...runtime(t), clock: { now: () => now, sleep } });
  await plug?.off();
  busyUntil = Infinity;
  await assert.rejects(async () => plug?.off(), /HTTP status 429/);
  assert.equal(commands, 1);
});
