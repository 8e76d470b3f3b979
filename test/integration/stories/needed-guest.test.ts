/** Invariant 11: ProxWarden stops no guest that it needs in order to start one again. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as z from 'zod';
import { macOf } from '../../../lib/lab/build.ts';
import { AUTOMATIC, KINDS, playHome, type Home, type StoryStep } from '../../support/harness/one-guest.ts';
import type { Stage } from '../../support/harness/stage.ts';

const WEB_MAC = macOf(101).toUpperCase();
const GATEWAY = '10.0.5.1';

/** This host reaches those addresses through a gateway with that MAC address. */
function routed(mac: string | null, hosts = /./, address?: string): StoryStep {
  return (stage) => {
    const { program } = stage;
    const route = (host: string) =>
      Promise.resolve({
        address: address ?? host,
        nameServers: [],
        mac: host === GATEWAY ? mac : null,
        gateway: host !== GATEWAY && hosts.test(host) ? GATEWAY : null,
      });
    stage.program = (start) => program({ ...start, runtime: { ...start.runtime, route } });
  };
}

/** The endpoints at those addresses are on this host's own network, and have that MAC address. */
function proxied(mac: string, hosts = /./): StoryStep {
  return (stage) => {
    const { program } = stage;
    const route = (host: string) =>
      Promise.resolve({ address: host, nameServers: [], mac: hosts.test(host) ? mac : null, gateway: null });
    stage.program = (start) => program({ ...start, runtime: { ...start.runtime, route } });
  };
}

const NEEDS: Readonly<Record<string, readonly [Home, ...StoryStep[]]>> = {
  'its gateway': [{}, routed(WEB_MAC)],
  'its reverse proxy': [{}, proxied(WEB_MAC)],
  'its own host': [{ world: { runnerIn: 'web' } }],
};

function wasNeverStopped({ labs }: Stage): void {
  assert.deepEqual(
    labs.calls.filter((call) => /status\/(shutdown|stop|reboot)/.test(call)),
    [],
  );
}

const Audit = z.object({ risks: z.array(z.object({ fix: z.string().nullable() })) });

for (const [need, [home, ...setup]] of Object.entries(NEEDS))
  for (const kind of KINDS) {
    const program = kind === 'lxc' ? 'pct' : 'qm';

    test(`${need} (${kind}) is not restarted or moved, and the alert names a command for its node`, () =>
      playHome({ ...home, ...AUTOMATIC, kind }, [
        ...setup,
        'cron',
        'break web on pve1',
        'cron 6',
        'run failover web',
        'expect exit 4',
        wasNeverStopped,
        ({ mails }) =>
          assert.ok(mails.some(({ text }) => text.includes(`\`${program} reboot 101\` on pve1`))),
      ]));

    test(`a dry run and the audit predict that ${need} (${kind}) is not moved`, () =>
      playHome({ ...home, ...AUTOMATIC, kind }, [
        ...setup,
        'cron',
        'run failover web --planned --to pve3 --dry-run',
        'expect exit 4',
        ({ log }) => assert.ok(log.recent().includes(`\`${program} migrate 101 pve3 --`)),
        'run failover web --planned --yes',
        'expect exit 4',
        wasNeverStopped,
        async (stage) => {
          const { risks } = Audit.parse(await stage.json(['audit']));
          assert.ok(risks.some(({ fix }) => fix?.includes(`${program} reboot 101`)));
        },
      ]));
  }

test('a gateway that is stopped is started', () =>
  playHome(AUTOMATIC, [routed(WEB_MAC), 'cron', 'crash 101', 'cron 4', 'expect running web on pve1']));

test('a gateway with repeated outages is not moved while it is healthy', () =>
  playHome(AUTOMATIC, [
    routed(WEB_MAC),
    'cron',
    ...Array.from({ length: 4 }, () => ['crash 101', 'cron 6']).flat(),
    'expect running web on pve1',
    ({ log }) => assert.doesNotMatch(log.text(), /failover started/),
  ]));

for (const [name, route] of Object.entries({
  'whose MAC address is unknown': routed(null),
  'with a shared virtual MAC address': routed('00:00:5E:00:01:01'),
  'that an overlay network bypasses': routed(WEB_MAC, /./, '100.101.0.11'),
  'to only some endpoints': routed(WEB_MAC, /\.11$/),
}))
  test(`a gateway ${name} prevents nothing`, () =>
    playHome(AUTOMATIC, [route, 'cron', 'run failover web --planned --yes', 'expect running web on pve2']));

test('a reverse proxy that serves only one of the endpoints is moved', () =>
  playHome({}, [
    proxied(WEB_MAC, /\.11$/),
    'cron',
    'run failover web --planned',
    'expect running web on pve2',
  ]));
