/** Tests that a command asks for confirmation before it stops a running guest. `script` creates the terminals. */

import assert from 'node:assert/strict';
import { before, describe, test } from 'node:test';
import { haveTerminal, talk } from '../support/e2e/pty.ts';
import { assertUntouched, openStage, told, type Stage } from '../support/e2e/stage.ts';

const QUESTION = /db will be down for about [^:]+:\s+stop and back up CT 103[^]*Continue\? \[yes\/no\]/;

describe(
  'confirmation before a running guest is stopped',
  { skip: !haveTerminal && 'needs `script` to create a terminal' },
  () => {
    let stage: Stage;
    const ends: (() => Promise<void> | void)[] = [];
    before(async () => {
      stage = await openStage({ after: (end) => void ends.push(end) }, { speed: 20 });
    });
    test.after(async () => {
      for (const end of ends) await end();
    });

    function typed(command: string, ...answers: [RegExp, string][]) {
      const words = [...command.split(' '), '--inventory', stage.dir, '--state', stage.state];
      return talk(words, answers, { cwd: stage.folder });
    }

    test('no and Ctrl-C change nothing, and an invalid answer repeats the prompt', async () => {
      const again = /Enter yes or no:/;
      for (const answers of [['no'], ['', 'y', 'no']]) {
        const [first = '', ...more] = answers;
        const { code, screen } = await typed(
          'failover db --planned',
          [QUESTION, first],
          ...more.map((answer): [RegExp, string] => [again, answer]),
        );
        assert.equal(code, 2, screen);
        assert.match(screen, /proxwarden: nothing was done\n {2}→ add --dry-run to see the plan\n$/);
      }
      const { code, screen } = await typed('failover db --planned', [QUESTION, '\u0003']);
      assert.equal(code, 1, screen);
      assert.match(screen, /\nproxwarden: interrupted: nothing was changed\n$/);
      assertUntouched(stage);
      assert.equal((await stage.run('history')).stdout, 'no operations recorded\n');
    });

    test('a dry run and a refused move do not prompt', async () => {
      const dry = await typed('failover db --planned --dry-run');
      assert.equal(dry.code, 3, dry.screen);
      const refused = await typed('failover db --planned --to pve2');
      assert.equal(refused.code, 4, refused.screen);
      for (const { screen } of [dry, refused]) assert.doesNotMatch(screen, /Continue\?/);
    });

    test('failover and failback proceed on yes, and do not prompt with --yes or without a terminal', async () => {
      const moved = await typed('failover db --planned --to pve3', [QUESTION, 'yes']);
      assert.equal(moved.code, 0, moved.screen);
      const home = await typed('failback db', [
        /db will be down for about [^:]+:\s+stop and back up[^]*Continue\? \[yes\/no\]/,
        'yes',
      ]);
      assert.equal(home.code, 0, home.screen);
      const unasked = await typed('failover db --planned --to pve3 --yes');
      assert.equal(unasked.code, 0, unasked.screen);
      assert.doesNotMatch(unasked.screen, /Continue\?/);
      const piped = await stage.run('failback', 'db');
      assert.equal(piped.code, 0, told(piped));
      assert.deepEqual(stage.lab.violations, []);
    });
  },
);
