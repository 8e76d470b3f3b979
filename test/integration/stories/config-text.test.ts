/** No command, alert or page shows a value from a guest's config as advice, before or during an outage. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KINDS, playHome, type StoryStep } from '../../support/harness/one-guest.ts';

const M = 'x)→`marker`(';

const CONFIGS = {
  lxc: {
    mp0: `local:101/vm-101-disk-1.raw,mp=/${M},size=1G,mountoptions=${M}`,
    mp1: `/mnt/${M},mp=/${M}`,
    mp2: `/dev/${M},mp=/disk`,
    unused0: `local:101/${M}`,
    dev0: `/dev/${M}`,
    features: `mount=${M}`,
    'lxc.mount.entry': `/${M} data none bind`,
  },
  qemu: {
    args: M,
    scsi1: `/dev/${M},backup=0`,
    scsi2: `/dev/${M},serial=${M}`,
    ide2: `local:iso/${M},media=cdrom`,
    ide3: 'local:cloudinit',
    cicustom: `user=local:snippets/${M}`,
    usb0: `host=${M}`,
    virtiofs0: M,
  },
};

const LOOK = ['run doctor --verbose', 'run audit', 'run status', 'run report --format html'];

const showsOnlyText: StoryStep = ({ log, mails }) => {
  const lines = log.text().split('\n');
  const shown = [...lines.filter((line) => !/^\S+ +(lab|api|sh) /.test(line)), JSON.stringify(mails)];
  assert.ok(shown.some((line) => line.includes('marker')));
  assert.deepEqual(
    shown.filter((line) => /`marker|marker`|<code>marker/.test(line)),
    [],
  );
};

for (const kind of KINDS) {
  const config = { ...CONFIGS[kind], description: M, hookscript: `local:snippets/${M}` };
  test(`the config of a guest stays text: ${kind}`, () =>
    playHome({ kind, config }, [
      'cron',
      ...LOOK,
      'run drill web',
      'run failover web --planned --dry-run',
      'kill pve1',
      'cron 4',
      'run decide web --explain',
      'run failover web --confirm-off home/pve1',
      ...LOOK,
      showsOnlyText,
    ]));
}
