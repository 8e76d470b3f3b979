/** Tests a first setup on an 80-column terminal: from `init` to the first test restore, with at most twelve prompts. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import * as z from 'zod';
import { loadInventory } from '../../lib/inventory/load.ts';
import { inProcess } from '../support/e2e/in-process.ts';
import { haveTerminal, talk } from '../support/e2e/pty.ts';
import { keepSecret, told } from '../support/e2e/stage.ts';
import { openNewcomer } from './newcomer.ts';

const QUESTIONS_MOST = 12;
const Found = z.object({ findings: z.array(z.looseObject({ kind: z.string() })) });

for (const pve of [8, 9] as const)
  test(`init needs only the root password to make all guests ready (Proxmox VE ${pve})`, async (t) => {
    if (!haveTerminal) return t.skip('needs `script` to create a terminal');
    const { root, stage } = await openNewcomer(t, (example) => ({
      pve,
      jobs: [],
      backups: [],
      // There is a choice of storages for each kind of content.
      storages: [
        ...example.storages,
        { id: 'old-nas', path: '/old', content: ['backup'], shared: true },
        { id: 'slow', path: '/slow', content: ['rootdir', 'images'] },
      ],
    }));
    const at = (name: string): string => join(stage.folder, name);
    const folders = ['--inventory', at('new'), '--state', at('kept')];
    const answers: [RegExp, string][] = [
      [/Address of one node.*: /, `127.0.0.1:${stage.portBase + 6}`],
      [/Does the fingerprint match\? \[yes\/no\] /, 'yes'],
      [/Password of root@pam.*: /, root],
      [/Backup storage \(nas, old-nas\) \[nas\] /, ''],
      [/Storage for restored disks \(local, slow\) \[local\] /, ''],
      [/Apply these changes\? \[yes\] /, ''],
      [/proxwarden \(new, [^]*Create the job\? \[yes\] /, ''],
      [/Where should alerts go\? \[none\] /, ''],
      [/Add smart plugs now\? \[no\] /, ''],
      [/A first backup is needed for[^]*Fix this now\? \[yes\] /, ''],
      [/Show the command that installs the boot hold\? \[yes\] /, 'no'],
      [/Restart failed guests in place[^]*\[no\] /, ''],
    ];
    assert.ok(answers.length <= QUESTIONS_MOST);
    const words = ['init', ...folders, '--token-file', at('token')];
    const { screen, code } = await talk(words, answers, { cwd: stage.folder, columns: 80 });
    assert.equal(code, 0, screen);
    assert.ok(!screen.includes(root));
    assert.match(screen, /done: would start in/);
    assert.match(
      screen,
      /\n4 of 4 guests are ready\. Automatic failover is off\.\nNo test restore has passed yet for .*\s+`proxwarden drill --all`\.\nNo notification target is set.*\nThe guests are not monitored yet\. This looks like a lab/,
      screen,
    );
    const { clusters, guests } = loadInventory(at('new'), { env: {} });
    assert.deepEqual(Object.keys(clusters), ['home']);
    assert.ok(Object.values(guests).every(({ failover }) => !failover.auto && !failover.autoRestart));

    const token = readFileSync(at('token'), 'utf8').trim();
    keepSecret(token.split('=')[1] ?? '');
    const doctor = await inProcess(['doctor', '--json', ...folders], { cwd: stage.folder });
    const { findings } = Found.parse(JSON.parse(doctor.stdout));
    assert.deepEqual(
      findings.filter(({ kind }) => kind === 'credential'),
      [],
      told(doctor),
    );
  });
