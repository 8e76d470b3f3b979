/** Whoever may edit a guest, or write its backup, must not be able to put advice into a message. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { guestIssues, UNKNOWN_PRIVILEGES } from '../../../../lib/decide/placement/guest-issues.ts';
import { hostSettings, settingLabel } from '../../../../lib/decide/placement/host-settings.ts';
import { unknownRootSettings } from '../../../../lib/decide/placement/root-settings.ts';
import { hazardsOf } from '../../../../lib/features/drill/decide/hazards.ts';
import { keyPrefixes } from '../../../../lib/model/cluster/config-keys.ts';
import { configFacts, configFromText } from '../../../../lib/pve/replies/parse.ts';
import { textOf } from '../../../../lib/util/advice.ts';
import { configText } from '../../../../lib/util/text.ts';
import { containerOf } from '../../../support/decide/parts.ts';

/** It has no space, which would end a field of a raw line. */
const MARKER = 'x)→`marker`(';

const LINES = {
  lxc: [
    `mp0: local:1,mp=/${MARKER},size=1G`,
    `mp0: local:1,mp=/${MARKER},backup=1`,
    `mp0: /${MARKER},mp=/data`,
    `mp0: /dev/${MARKER},mp=/data`,
    `rootfs: /${MARKER}`,
    `dev0: /dev/disk/${MARKER}`,
    `dev0: /dev/${MARKER}`,
    `lxc.mount.entry: /${MARKER} data none bind`,
    `lxc.hook.pre-start: /${MARKER}`,
    `hookscript: local:snippets/${MARKER}`,
    `features: mount=${MARKER}`,
    `hostname: ${MARKER}`,
    `lock: ${MARKER}`,
    `arch: ${MARKER}`,
    `net0: bridge=${MARKER}`,
  ],
  qemu: [
    `args: ${MARKER}`,
    `hookscript: local:snippets/${MARKER}`,
    `usb0: host=${MARKER}`,
    `hostpci0: ${MARKER}`,
    `serial0: /dev/${MARKER}`,
    `scsi1: /dev/${MARKER},backup=0`,
    `ide2: local:iso/${MARKER},media=cdrom`,
    `ide2: local:cloudinit\ncicustom: user=local:snippets/${MARKER}`,
    `name: ${MARKER}`,
    `cpu: ${MARKER}`,
    `machine: ${MARKER}`,
  ],
} as const;

for (const type of ['lxc', 'qemu'] as const)
  for (const line of LINES[type])
    test(`a value stays text: ${type} ${JSON.stringify(line)}`, () => {
      const { config, hostname, lock, bridges } = configFacts(configFromText(line), type);
      const issues = [
        ...(['api', 'auto', 'shell'] as const).flatMap((restoreVia) =>
          guestIssues(containerOf({ failover: { restoreVia } }), config, UNKNOWN_PRIVILEGES),
        ),
        ...hazardsOf(config, UNKNOWN_PRIVILEGES, 'a test copy', []),
      ];
      const shown = [
        ...issues.flatMap(({ what, fix, fixWithoutNode }) => [what, textOf(fix), textOf(fixWithoutNode)]),
        ...hostSettings(config).map(settingLabel),
        unknownRootSettings(config, []),
        ...bridges,
        hostname,
        lock,
        config.arch,
        config.vm?.cpu,
        config.vm?.machine,
      ].join('\n');
      assert.match(shown, /marker/);
      assert.doesNotMatch(shown, /`marker|marker`/);
    });

/**
 * The fields that keep their exact value, because it is written back or compared. A message shows them through
 * `configText`; integration/stories/config-text.test.ts has a marker in each. The parser has made all others safe.
 */
const EXACT =
  `description hookscript devices.path raw.value mounts.source mounts.path mounts.options unused.source unused.path
  unused.options nets.trunks written vm.args vm.media.source vm.snippets`.split(/\s+/);

function* markedFields(value: unknown, path: string): Generator<string> {
  const isMarked = JSON.stringify(value)?.includes('`') ?? false;
  if (!isMarked) return;
  if (typeof value !== 'object' || value === null || EXACT.includes(path)) yield path;
  else if (Array.isArray(value)) for (const item of value) yield* markedFields(item, path);
  else
    for (const [key, item] of Object.entries(value))
      yield* markedFields(item, ['', 'config'].includes(path) ? key : `${path}.${key}`);
}

test('with a marker in each key and option of a config, only the known fields keep it', () => {
  const options = 'mp ip ip6 gw bridge tag trunks path file type cputype enabled uuid size order user'.split(
    ' ',
  );
  const values = [
    MARKER,
    `/${MARKER},${MARKER}=1`,
    `${MARKER}:cloudinit`,
    `${MARKER}:iso/a,media=cdrom`,
    options.map((option) => `${option}=${MARKER}.`).join(),
  ];
  const found = (['lxc', 'qemu'] as const).flatMap((type) =>
    values.flatMap((value) => {
      const keys = keyPrefixes(type, () => true).flatMap((key) => [key, `${key}0`]);
      const text = keys.map((key) => `${key}: ${value}`).join('\n');
      return [...markedFields(configFacts(configFromText(text), type), '')];
    }),
  );
  assert.deepEqual([...new Set(found)].toSorted(), EXACT.toSorted());
});

test('an ordinary value is shown as it is, and any other can be read back', () => {
  assert.equal(configText('/mnt/Anna’s films'), '/mnt/Anna’s films');
  assert.doesNotMatch(configText(MARKER), /[`→]/);
  assert.equal(JSON.parse(configText(MARKER)), MARKER);
});
