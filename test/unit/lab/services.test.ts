import assert from 'node:assert/strict';
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { test, type TestContext } from 'node:test';
import * as dnsPacket from 'dns-packet';
import { startNas, startServices, type LabServices } from '../../../lib/lab/sockets/services.ts';
import type { ServiceSpec } from '../../../lib/lab/spec.ts';
import type { RunningCopy } from '../../../lib/lab/types.ts';
import { dial, freePort, occupy, tcp } from '../../support/lab/sockets.ts';
import { FakeLab } from './fake-lab.ts';

/** Turns an endless wait into a failure. */
const timeout = 20_000;

const host = '127.0.0.1';

function copy(vmid: number, node: string, ...services: (ServiceSpec & { up?: boolean })[]): RunningCopy {
  return {
    vmid,
    node,
    hostname: 'web',
    mac: 'BC:24:11:00:01:02',
    services: services.map((service) => ({ up: true, ...service })),
  };
}

async function start(t: TestContext, lab: FakeLab, problems: string[] = []): Promise<LabServices> {
  const services = await startServices({ lab, onProblem: (sentence) => problems.push(sentence) });
  t.after(() => services.close());
  return services;
}

function nextMessage(socket: Socket): Promise<Buffer> {
  return new Promise((resolve) => {
    socket.once('message', resolve);
  });
}

async function ask(port: number, query: Buffer): Promise<dnsPacket.DecodedPacket> {
  const socket = createSocket('udp4');
  try {
    const answered = nextMessage(socket);
    socket.send(query, port, host);
    return dnsPacket.decode(await answered);
  } finally {
    socket.close();
  }
}

/** The typings don't know it. */
function rcode(packet: dnsPacket.DecodedPacket): unknown {
  return 'rcode' in packet ? packet.rcode : undefined;
}

function question(type: 'A' | 'TXT', name: string): Buffer {
  return dnsPacket.encode({
    type: 'query',
    id: 4711,
    flags: dnsPacket.RECURSION_DESIRED,
    questions: [{ type, name }],
  });
}

test(
  'an http service responds with the name of its copy, or with its configured body',
  { timeout },
  async (t) => {
    const [plain, own] = [await freePort(), await freePort()];
    const lab = new FakeLab('pve1');
    lab.run(
      copy(
        102,
        'pve1',
        { kind: 'http', host, port: plain },
        { kind: 'http', host, port: own, body: 'Pi-hole' },
      ),
    );
    await start(t, lab);
    const response = await fetch(`http://${host}:${plain}/any/path`);
    assert.equal(response.status, 200);
    assert.equal(await response.text(), 'web 102\n');
    assert.equal(await (await fetch(`http://${host}:${own}/`)).text(), 'Pi-hole');
  },
);

test('a tcp service accepts connections and sends a greeting', { timeout }, async (t) => {
  const port = await freePort();
  const lab = new FakeLab('pve1');
  lab.run(copy(102, 'pve1', { kind: 'tcp', host, port }));
  await start(t, lab);
  const socket = await dial(port);
  t.after(() => socket.destroy());
  const greeting = await new Promise<string>((resolve) => {
    socket.once('data', (data) => resolve(data.toString()));
  });
  assert.equal(greeting, 'web 102\n');
});

test(
  'a name server answers any A query with one address, and ignores anything that is not a query',
  { timeout },
  async (t) => {
    const port = await freePort();
    const lab = new FakeLab('pve1');
    lab.run(copy(101, 'pve1', { kind: 'dns', host, port }, { kind: 'tcp', host, port }));
    await start(t, lab);
    const socket = createSocket('udp4');
    t.after(() => socket.close());
    // Neither garbage nor an answer may get an answer or end the lab, so the query after them is answered first.
    socket.send(Buffer.from('garbage'), port, host);
    socket.send(dnsPacket.encode({ type: 'response', id: 1 }), port, host);
    const answered = nextMessage(socket);
    socket.send(question('A', 'example.org'), port, host);
    const answer = dnsPacket.decode(await answered);
    assert.equal(answer.id, 4711);
    assert.equal(rcode(answer), 'NOERROR');
    assert.deepEqual(
      answer.answers?.map((entry) => ('data' in entry ? [entry.type, entry.name, entry.data] : [])),
      [['A', 'example.org', '10.0.0.1']],
    );
    const other = await ask(port, question('TXT', 'example.org'));
    assert.deepEqual([rcode(other), other.answers], ['NOERROR', []]);
    assert.equal(await tcp(port), 'open', 'tcp and udp share a port number');
  },
);

test('a name server on a failed machine sends nothing, not even a refusal', { timeout }, async (t) => {
  const port = await freePort();
  const lab = new FakeLab('pve1');
  lab.run(copy(101, 'pve1', { kind: 'dns', host, port }));
  const services = await start(t, lab);
  const socket = createSocket('udp4');
  t.after(() => socket.close());
  socket.connect(port, host);
  await once(socket, 'connect');
  const heard: string[] = [];
  // A connected socket gets an error for a refusal.
  socket.on('error', ({ message }) => heard.push(message)).on('message', () => heard.push('an answer'));
  lab.run();
  await services.settled();
  socket.send(question('A', 'example.org'));
  // The next copy that responds has the same port.
  lab.run(copy(1101, 'pve2', { kind: 'dns', host, port }));
  await services.settled();
  assert.equal(rcode(await ask(port, question('A', 'example.org'))), 'NOERROR');
  assert.deepEqual(heard, []);
});

test(
  'a broken service closes its port and connections, and reopens the port when repaired',
  { timeout },
  async (t) => {
    const port = await freePort();
    const lab = new FakeLab('pve1');
    lab.run(copy(102, 'pve1', { kind: 'tcp', host, port }));
    const services = await start(t, lab);
    const socket = await dial(port);
    const ended = once(socket, 'close');
    lab.run(copy(102, 'pve1', { kind: 'tcp', host, port, up: false }));
    await services.settled();
    await ended;
    assert.equal(await tcp(port), 'ECONNREFUSED');
    lab.run(copy(102, 'pve1', { kind: 'tcp', host, port }));
    await services.settled();
    assert.equal(await tcp(port), 'open');
  },
);

test('after a failover the new copy responds at the same address', { timeout }, async (t) => {
  const port = await freePort();
  const lab = new FakeLab('pve1', 'pve2');
  lab.run(copy(102, 'pve1', { kind: 'http', host, port }));
  const services = await start(t, lab);
  lab.run(); // the node fails …
  lab.run(copy(1_000_102, 'pve2', { kind: 'http', host, port })); // … and the copy is there before anything was closed
  await services.settled();
  assert.equal(await (await fetch(`http://${host}:${port}/`)).text(), 'web 1000102\n');
});

test(
  'of two copies with one address the first responds, and no socket error is reported',
  { timeout },
  async (t) => {
    const port = await freePort();
    const lab = new FakeLab('pve1', 'pve2');
    const first = copy(102, 'pve1', { kind: 'http', host, port });
    lab.run(first);
    const problems: string[] = [];
    const services = await start(t, lab, problems);
    lab.run(first, copy(1_000_102, 'pve2', { kind: 'http', host, port }));
    await services.settled();
    assert.equal(await (await fetch(`http://${host}:${port}/`)).text(), 'web 102\n');
    assert.deepEqual(problems, []);
  },
);

test('a port in use at startup is an error that names the container', { timeout }, async (t) => {
  const [free, taken] = [await freePort(), await occupy(t)];
  const lab = new FakeLab('pve1');
  lab.run(copy(102, 'pve1', { kind: 'tcp', host, port: free }, { kind: 'tcp', host, port: taken }));
  await assert.rejects(startServices({ lab }), {
    name: 'FailedError',
    message: `the tcp service of web (102 on pve1) cannot listen on ${host}:${taken}: another process uses that port`,
  });
  assert.equal(await tcp(free), 'ECONNREFUSED');
});

test('a udp port in use is also an error', { timeout }, async (t) => {
  const socket = createSocket('udp4');
  t.after(() => socket.close());
  socket.bind(0, host);
  await once(socket, 'listening');
  const { port } = socket.address();
  const lab = new FakeLab('pve1');
  lab.run(copy(102, 'pve1', { kind: 'dns', host, port }));
  await assert.rejects(startServices({ lab }), /the dns service of web \(102 on pve1\) cannot listen on/);
});

test(
  'a port taken while the lab runs is reported, and tried again with the next change',
  { timeout },
  async (t) => {
    const port = await freePort();
    const lab = new FakeLab('pve1');
    const problems: string[] = [];
    const services = await start(t, lab, problems);
    await occupy(t, port);
    lab.run(copy(102, 'pve1', { kind: 'tcp', host, port }));
    await services.settled();
    assert.equal(problems.length, 1);
    assert.match(problems[0] ?? '', /another process uses that port/);
  },
);

test('after close nothing listens, even when a change comes with it', { timeout }, async (t) => {
  const port = await freePort();
  const lab = new FakeLab('pve1');
  lab.run(copy(102, 'pve1', { kind: 'tcp', host, port }));
  const services = await start(t, lab);
  lab.changed();
  await services.close();
  lab.changed();
  await services.settled();
  assert.equal(await tcp(port), 'ECONNREFUSED');
});

test('the NAS accepts connections until it is closed', { timeout }, async () => {
  const port = await freePort();
  const nas = await startNas(port);
  assert.equal(await tcp(port), 'open');
  await nas.close();
  assert.equal(await tcp(port), 'ECONNREFUSED');
});
