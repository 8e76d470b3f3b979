/** The steps of an operator with a phone. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Stage } from './stage.ts';

export const PHONE_SENTENCES: readonly {
  readonly pattern: RegExp;
  readonly act: (stage: Stage, ...groups: string[]) => void;
  readonly shown?: boolean;
}[] = [
  { pattern: /^press \/(.+)\/$/, act: press, shown: true },
  { pattern: /^forge replies to \/(.+)\/$/, act: forge, shown: true },
  {
    pattern: /^ntfy answers (\d+)$/,
    act: ({ ntfy }, status) => void (ntfy.status = Number(status)),
    shown: true,
  },
  {
    pattern: /^expect buttons (.+)$/,
    act: ({ ntfy }, labels) =>
      assert.equal(
        ntfy.received
          .at(-1)
          ?.actions.map(({ label }) => label)
          .join(' | ') || 'none',
        labels,
      ),
  },
  {
    pattern: /^expect phone \/(.+)\/$/,
    act: ({ ntfy: { received } }, pattern = '') =>
      assert.match(`${received.at(-1)?.title}\n${received.at(-1)?.message}`, new RegExp(pattern, 's')),
  },
  {
    pattern: /^expect (\d+) polls of ntfy$/,
    act({ ntfy }, count) {
      assert.equal(ntfy.polls, Number(count));
      ntfy.polls = 0;
    },
  },
];

/** Also checks that the code exists only in its notification. */
function press(stage: Stage, label = ''): void {
  const code = stage.ntfy.press(new RegExp(label));
  assert.match(code, /^[0-9a-f]{32}$/);
  const files = readdirSync(stage.folder, { recursive: true, withFileTypes: true }).filter((entry) =>
    entry.isFile(),
  );
  const texts = [
    stage.log.text(),
    ...files.map((file) => readFileSync(join(file.parentPath, file.name), 'utf8')),
  ];
  assert.ok(!texts.some((text) => text.includes(code)), '10: a code is in the output or the state');
}

/** Posts everything but the button's code, including its stored hash and more than one poll reads. */
function forge(stage: Stage, label = ''): void {
  const pattern = new RegExp(label);
  const code = stage.ntfy.button(pattern)?.body ?? '';
  const hashes =
    readFileSync(join(stage.stateOf(stage.who), 'phone.json'), 'utf8').match(/\b[0-9a-f]{64}\b/g) ?? [];
  const nearly = [
    code.slice(1),
    `${code}0`,
    `${code}\n${code}`,
    code.toUpperCase(),
    JSON.stringify({ message: code }),
  ];
  const large = Array<string>(80).fill(code.repeat(125));
  for (const text of ['yes', '0'.repeat(32), '\u0000{"', ...hashes, ...nearly, ...large])
    stage.ntfy.press(pattern, text);
}
