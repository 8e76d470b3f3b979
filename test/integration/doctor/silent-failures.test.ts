/** The daily check warns once if a node's failure would cut off all alerts. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { playHome, type Home } from '../../support/harness/one-guest.ts';

const MAIL_SERVER = { vmid: 102, name: 'mail', node: 'pve1', serves: ['tcp 10.0.0.25:25'] };
const THREE_DAYS = ['cron 2', ...[1, 2, 3].flatMap(() => ['wait 25h', 'cron 2'])];
const NAME_SERVER = { nameServer: '10.0.0.101', names: { 'mail.example.org': '203.0.113.7' } };

const ROWS: readonly { what: string; home: Home; step: RegExp | null }[] = [
  {
    what: 'the target needs a name server that is a guest',
    home: { world: NAME_SERVER, mailServer: "'smtp://mail.example.org:25', plaintext: true" },
    step: /proxwarden init/,
  },
  {
    what: 'the target works at its saved address',
    home: { world: NAME_SERVER, mailServer: "'smtp://mail.example.org:587'" },
    step: null,
  },
  { what: 'the mail server is a guest', home: { world: { containers: [MAIL_SERVER] } }, step: /heartbeat/ },
  {
    what: 'a heartbeat would report it',
    home: { world: { containers: [MAIL_SERVER] }, more: "heartbeat: { url: 'http://10.0.0.7/beat' }" },
    step: null,
  },
];

for (const { what, home, step } of ROWS)
  test(`${step === null ? 'no' : 'one'} warning in three days if ${what}`, () =>
    playHome(home, [
      ...THREE_DAYS,
      ({ mails }) => {
        const warnings = mails.filter(({ text }) => text.includes('would be silent'));
        assert.equal(warnings.length, step === null ? 0 : 1);
        if (step !== null) assert.match(warnings[0]?.text ?? '', step);
      },
    ]));
