import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import { test, type TestContext } from 'node:test';
import { createAgentFence } from '../../../lib/fence/agent.ts';
import { readAllPower, readPower } from '../../../lib/fence/driver.ts';
import { createRedfishFence } from '../../../lib/fence/redfish.ts';
import type { FenceConfig } from '../../../lib/model/inventory/fence.ts';
import { endpointDispatcher } from '../../../lib/system/dispatcher.ts';
import { execFile } from '../../../lib/system/exec.ts';
import { systemClock } from '../../../lib/util/clock.ts';
import { FailedError } from '../../../lib/util/errors.ts';
import { identity, listen } from '../../support/observe/probe-helpers.ts';

type RedfishFence = Extract<FenceConfig, { driver: 'redfish' }>;

/** A management controller with HTTPS, as DSP0266 describes it. */
interface Controller {
  power: string | null;
  systems: string[];
  readonly requests: string[];
  /** Returns true if it has responded in place of the controller. */
  instead: (request: IncomingMessage, response: ServerResponse) => boolean;
}

async function controller(t: TestContext, patch: Partial<RedfishFence> = {}) {
  const bmc: Controller = { power: 'On', systems: ['1'], requests: [], instead: () => false };
  const { key, cert } = await identity();
  const server = createServer({ key, cert }, (request, response) => {
    bmc.requests.push(`${request.method} ${request.url}`);
    const basic = Buffer.from('operator:tell-nobody').toString('base64');
    if (bmc.instead(request, response)) return;
    if (request.headers.authorization !== `Basic ${basic}` && request.url !== '/redfish/v1/')
      return response.writeHead(401).end();
    if (request.method === 'POST') {
      bmc.power = 'Off';
      return response.writeHead(204).end();
    }
    const [, system] = /^\/redfish\/v1\/Systems\/([^/]+)\/?$/.exec(request.url ?? '') ?? [];
    const answer =
      system === undefined
        ? {
            Systems: { '@odata.id': '/redfish/v1/Systems' },
            Members: bmc.systems.map((id) => ({ '@odata.id': `/redfish/v1/Systems/${id}` })),
          }
        : {
            PowerState: bmc.power,
            Actions: {
              '#ComputerSystem.Reset': { target: `/redfish/v1/Systems/${system}/Actions/Reset.Now` },
            },
          };
    return response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(answer));
  });
  const port = await listen(t, server);
  const config: RedfishFence = {
    driver: 'redfish',
    url: `https://127.0.0.1:${port}`,
    user: 'operator',
    password: { kind: 'env', name: 'BMC' },
    tls: { kind: 'fingerprint', sha256: [new X509Certificate(cert).fingerprint256] },
    timeoutMs: 10_000,
    ...patch,
  };
  const made: { destroy: () => Promise<void> }[] = [];
  t.after(() => Promise.all(made.map((each) => each.destroy())));
  const driver = createRedfishFence(config, {
    clock: systemClock,
    env: { BMC: 'tell-nobody' },
    dispatcher: async (endpoint, tls) => {
      const dispatcher = await endpointDispatcher(endpoint, tls);
      made.push(dispatcher);
      return dispatcher;
    },
  });
  return { bmc, driver, port };
}

test('powers off through the controller’s reset link, and sends no command if already off', async (t) => {
  const { bmc, driver } = await controller(t);
  assert.deepEqual(await driver.status(), { power: 'on', detail: 'PowerState=On' });
  await driver.off();
  assert.equal(bmc.requests.at(-1), 'POST /redfish/v1/Systems/1/Actions/Reset.Now');
  assert.deepEqual(await driver.status(), { power: 'off', detail: 'PowerState=Off' });
  await driver.off();
  assert.equal(bmc.requests.filter((r) => r.startsWith('POST')).length, 1);
});

test('a slow controller gets its timeout, and from its second reading on is fast enough for a proof', async (t) => {
  // Each request takes 3 s on a clock that only the controller advances. Past a limit, it no longer responds.
  const timers = new Set<{ leftMs: number; readonly end: () => void }>();
  const clock = {
    now: () => 0,
    sleep: (leftMs: number, signal?: AbortSignal) =>
      new Promise<void>((end) => {
        const timer = { leftMs, end };
        timers.add(timer);
        signal?.addEventListener('abort', () => timers.delete(timer));
      }),
  };
  const slow = async () => {
    const made = await controller(t, { timeoutMs: 60_000 });
    made.bmc.instead = () => {
      const due = [...timers].filter((timer) => (timer.leftMs -= 3_000) < 0 && timers.delete(timer));
      for (const { end } of due) end();
      return due.length > 0;
    };
    return made;
  };
  const [patient, hurried] = [await slow(), await slow()];
  assert.equal((await readAllPower([patient.driver], { clock }, undefined))[0]?.power, 'on');
  const first = await readPower(hurried.driver, clock, undefined);
  assert.deepEqual([first.power, first.detail.includes('`system`')], ['unknown', true]);
  assert.equal((await readPower(hurried.driver, clock, undefined)).power, 'on');
});

test('only PowerState=Off counts as off, and a missing state is unknown', async (t) => {
  const { bmc, driver } = await controller(t);
  for (const state of ['PoweringOff', 'PoweringOn', 'Paused', 'off']) {
    bmc.power = state;
    assert.deepEqual(await driver.status(), { power: 'on', detail: `PowerState=${state}` });
  }
  bmc.power = null;
  assert.equal((await driver.status()).power, 'unknown');
});

test('requires `system` if the controller has several systems', async (t) => {
  const { bmc, driver } = await controller(t);
  bmc.systems = ['a', 'b'];
  const read = await driver.status();
  assert.equal(read.power, 'unknown');
  assert.match(read.detail, /the controller manages 2 systems; select one with `system` \(a, b\)/);
  bmc.systems = [];
  assert.match((await driver.status()).detail, /the controller lists no systems/);
  const named = await controller(t, { system: 'b' });
  assert.equal((await named.driver.status()).power, 'on');
  assert.deepEqual(named.bmc.requests, ['GET /redfish/v1/Systems/b']);
});

test('does not send the password if the certificate differs from the pinned one', async (t) => {
  const { bmc, driver } = await controller(t, {
    tls: { kind: 'fingerprint', sha256: ['00:'.repeat(31) + '00'] },
  });
  const read = await driver.status();
  assert.equal(read.power, 'unknown');
  assert.match(read.detail, /fingerprint/);
  await assert.rejects(driver.off(), FailedError);
  assert.deepEqual(bmc.requests, []);
});

const answers: readonly (readonly [string, RegExp, (response: ServerResponse) => void])[] = [
  ['a wrong password', /access denied for user operator \(401\)/, (r) => r.writeHead(401).end()],
  ['a web page', /is not JSON/, (r) => r.end('<html>')],
  ['other JSON', /is not valid Redfish/, (r) => r.end('[]')],
  ['an error', /HTTP status 500 for \/redfish\/v1\/Systems/, (r) => r.writeHead(500).end()],
  ['no response', /no response within /, () => undefined],
  ['an oversized response', /too large/, (r) => r.end('x'.repeat(1_100_000))],
  [
    'a redirect to another host',
    /redirects to another host \(https:\/\/evil\.example\), so the password was not sent/,
    (r) => r.writeHead(308, { location: 'https://evil.example/redfish/v1/Systems/' }).end(),
  ],
  [
    'a redirect to the same host without encryption',
    /redirects to another host \(http:/,
    (r) => r.writeHead(302, { location: `http://${r.req.headers.host ?? ''}/redfish/v1/Systems/` }).end(),
  ],
  [
    'a redirect without a location',
    /the redirect from .* has no valid location/,
    (r) => r.writeHead(301).end(),
  ],
  [
    'endless redirects',
    /too many redirects/,
    (r) => r.writeHead(308, { location: `${r.req.url ?? ''}/` }).end(),
  ],
  [
    'a link to another host',
    /links to another host/,
    (r) => r.end(JSON.stringify({ Members: [{ '@odata.id': '//evil.example/redfish' }] })),
  ],
];
for (const [what, detail, answer] of answers)
  test(`status is unknown, not off: ${what}`, async (t) => {
    const { bmc, driver } = await controller(t, what === 'no response' ? { timeoutMs: 500 } : {});
    bmc.instead = (_, response) => {
      answer(response);
      return true;
    };
    const read = await driver.status();
    assert.equal(read.power, 'unknown');
    assert.match(read.detail, detail);
    await assert.rejects(driver.off(), (error: Error) => {
      assert.ok(error instanceof FailedError);
      assert.match(error.message, /the controller at 127\.0\.0\.1:\d+ failed to power off the node: /);
      assert.doesNotMatch(error.message, /tell-nobody/);
      return true;
    });
  });

/** iLO 4, 5 and 6 respond with 308 to every URL without a trailing slash; the links in their responses have one. */
const ilo: Controller['instead'] = (request, response) => {
  const url = request.url ?? '';
  if (url.endsWith('/')) return false;
  response.writeHead(308, { location: `${url}/` }).end();
  return true;
};

test('follows redirects to URLs with a trailing slash', async (t) => {
  for (const patch of [{}, { system: '1' }]) {
    const { bmc, driver } = await controller(t, patch);
    bmc.instead = ilo;
    assert.equal((await driver.status()).power, 'on');
    await driver.off();
    assert.deepEqual(
      bmc.requests.filter((each) => each.startsWith('POST')),
      ['POST /redfish/v1/Systems/1/Actions/Reset.Now', 'POST /redfish/v1/Systems/1/Actions/Reset.Now/'],
    );
    assert.deepEqual(await driver.status(), { power: 'off', detail: 'PowerState=Off' });
  }
});

test('does not repeat a command after a redirect that may mean success', async (t) => {
  const { bmc, driver } = await controller(t);
  bmc.instead = (request, response) => {
    if (request.method !== 'POST') return false;
    response.writeHead(303, { location: '/redfish/v1/Systems/1' }).end();
    return true;
  };
  await assert.rejects(driver.off(), /failed to power off the node: HTTP status 303 for/);
  assert.equal(bmc.requests.filter((each) => each.startsWith('POST')).length, 1);
});

test('finds systems at other paths through the service root, also by name', async (t) => {
  const elsewhere: Controller['instead'] = (request, response) => {
    const answer = {
      '/redfish/v1/': { Systems: { '@odata.id': '/redfish/v1/ComputerSystems' } },
      '/redfish/v1/ComputerSystems': {
        Members: [{ '@odata.id': '/rack/7/left%20one' }, { '@odata.id': '/rack/7/right/' }],
      },
      '/rack/7/left%20one': { PowerState: 'Off' },
      '/rack/7/right/': { PowerState: 'On' },
    }[request.url ?? ''];
    response.writeHead(answer === undefined ? 404 : 200).end(JSON.stringify(answer ?? {}));
    return true;
  };
  const read = async (patch: Partial<RedfishFence>) => {
    const { bmc, driver } = await controller(t, patch);
    bmc.instead = elsewhere;
    return driver.status();
  };
  assert.equal((await read({ system: 'left one' })).power, 'off');
  assert.equal((await read({ system: 'right' })).power, 'on');
  assert.match(
    (await read({})).detail,
    /the controller manages 2 systems; select one with `system` \(left one, right\)/,
  );
  const wrong = await read({ system: 'middle' });
  assert.equal(wrong.power, 'unknown');
  assert.match(wrong.detail, /the controller has no system middle \(available: left one, right\)$/);
});

test('does not take the first page of a longer list for a single system', async (t) => {
  const { bmc, driver } = await controller(t);
  bmc.instead = (request, response) => {
    if (request.url !== '/redfish/v1/Systems') return false;
    response.end(
      JSON.stringify({ 'Members@odata.count': 3, Members: [{ '@odata.id': '/redfish/v1/Systems/1' }] }),
    );
    return true;
  };
  assert.deepEqual(
    [(await driver.status()).power, (await driver.status()).detail.replace(/^\S+ /, '')],
    ['unknown', 'the controller manages 3 systems; select one with `system`'],
  );
});

test('the driver reads the same status as the real fence_redfish', async (t) => {
  if (!existsSync('/usr/sbin/fence_redfish')) {
    assert.equal(process.env['CI'], undefined, 'CI installs fence-agents');
    return t.skip('no /usr/sbin/fence_redfish here (Debian: fence-agents)');
  }
  const { bmc, driver, port } = await controller(t);
  const agent = createAgentFence(
    {
      driver: 'agent',
      agent: 'fence_redfish',
      options: {
        ip: '127.0.0.1',
        ipport: String(port),
        username: 'operator',
        ssl_insecure: '1',
        systems_uri: '/redfish/v1/Systems/1',
      },
      secrets: { password: { kind: 'env', name: 'BMC' } },
      timeoutMs: 10_000,
    },
    { env: { BMC: 'tell-nobody' }, exec: execFile },
  );
  for (const power of ['On', 'Off']) {
    bmc.power = power;
    const [theirs, ours] = [await agent.status(), await driver.status()];
    assert.equal(theirs.power, ours.power, theirs.detail);
  }
  const wrong = createAgentFence(
    {
      driver: 'agent',
      agent: 'fence_redfish',
      options: {
        ip: '127.0.0.1',
        ipport: String(port),
        username: 'x',
        ssl_insecure: '1',
        systems_uri: '/redfish/v1/Systems/1',
      },
      secrets: { password: { kind: 'env', name: 'BMC' } },
      timeoutMs: 10_000,
    },
    { env: { BMC: 'wrong-one' }, exec: execFile },
  );
  const read = await wrong.status();
  assert.equal(read.power, 'unknown', read.detail);
});
