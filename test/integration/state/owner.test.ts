import assert from 'node:assert/strict';
import { uptime } from 'node:os';
import { before, describe, test } from 'node:test';
import { Lease } from '../../../lib/model/operation.ts';
import { livenessOf, sameOwner, thisProcess, type Owner } from '../../../lib/state/lock/owner.ts';
import { bundleWorker, killChild, scratch, startChild } from './children.ts';

const root = scratch();
let worker = '';
before(async () => {
  worker = await bundleWorker(root);
});

/** An owner with a heartbeat of just now. */
const heard = (owner: Owner): Lease => ({ ...owner, heartbeatAt: Date.now() });

describe('isAlive', () => {
  test('an owner from another boot is dead, unless a heartbeat after this boot shows that it is a clone', (t) => {
    const here = thisProcess();
    if (here.started === null) return t.skip('there is no /proc here');
    const [ticks, space, , machine] = here.started.split('@');
    for (const id of [machine, '']) {
      const other: Owner = { ...here, started: [ticks, space, 'ffffffff', id].join('@') };
      assert.equal(livenessOf({ ...other, heartbeatAt: Date.now() - (uptime() + 60) * 1000 }), 'dead');
      assert.equal(livenessOf(heard(other)), 'unknown');
    }
    return undefined;
  });

  test('this process is alive, and a nonexistent one is not', () => {
    assert.equal(livenessOf(heard(thisProcess())), 'alive');
    assert.equal(livenessOf(heard({ ...thisProcess(), pid: 4_194_305 })), 'dead');
  });

  test('a child is alive until it is killed', async () => {
    const child = startChild(worker, ['whoami']);
    await child.printed;
    const owner = Lease.omit({ heartbeatAt: true }).parse(JSON.parse(child.stdout()));
    assert.equal(owner.pid, child.process.pid);
    assert.ok(!sameOwner(owner, thisProcess()));
    assert.equal(livenessOf(heard(owner)), 'alive');
    child.process.kill('SIGSTOP');
    assert.equal(livenessOf(heard(owner)), 'alive');
    await killChild(child);
    assert.equal(livenessOf(heard(owner)), 'dead');
  });

  test('uses only the pid if there is no start time', () => {
    assert.equal(livenessOf(heard({ ...thisProcess(), started: null })), 'alive');
    assert.equal(livenessOf(heard({ ...thisProcess(), pid: 4_194_305, started: null })), 'dead');
  });

  test('is unknown for another host or an invalid pid', () => {
    assert.equal(livenessOf(heard({ ...thisProcess(), host: 'elsewhere' })), 'unknown');
    assert.equal(livenessOf(heard({ ...thisProcess(), pid: 0 })), 'unknown');
    assert.equal(livenessOf(heard({ ...thisProcess(), pid: -1 })), 'unknown');
  });
});
