/** `npm run screenshot [-- NAME…]`: fails a node in a lab for each picture of the manual, and saves the program's output. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { mock } from 'node:test';
import * as z from 'zod';
import { talk } from '../../support/e2e/pty.ts';
import { openStage as openLiveStage, told } from '../../support/e2e/stage.ts';
import { openBrowser } from '../tell/report/browser.ts';
import { pageAfter } from './lab-page.ts';
import { terminalHtml } from './terminal-html.ts';
import { openStage, transcriptOf } from './transcripts.ts';
import { setUpHome, WALKTHROUGH_LAB } from './walkthrough-lab.ts';

const PAGE_STEPS = ['cron 600', 'kill pve2', 'cron 20', 'revive pve2', 'cron 100'];
const NOTES_STEPS = [
  'poll 3',
  'wait 537m',
  'back up 101 on nas',
  'back up 102 on nas',
  'wait 358m',
  'poll 2',
  'kill pve1',
  'as pve2',
  'poll 5',
];
const COLUMNS = 110;

interface Picture {
  readonly html: string;
  readonly width: number;
  /** Default: the height of the content. */
  readonly height?: number;
  /** The time that the page's scripts see. */
  readonly at?: number;
}

const TERMINAL_STYLE = `
  body { margin: 0; background: #1c2128; color: #d1d7e0 }
  pre { margin: 0; padding: 16px; font: 14px/1.4 'DejaVu Sans Mono', monospace }`;
/** Stands in for the theme and the icon font of Proxmox VE. */
const NOTES_STYLE = `
  body { margin: 0; padding: 0 16px 4px; display: flow-root; font: 14px/1.5 sans-serif; color: #222 }
  h2 { font-size: 18px }
  table { border-collapse: collapse }
  th, td { padding: 4px 12px; border: 1px solid #cfcfcf }
  hr { visibility: hidden }
  .fa { font-style: normal }
  .good::before { content: '✔'; color: #21bf4b }
  .warning::before { content: '⚠'; color: #c90 }
  .critical::before { content: '✖'; color: #ff6c59 }`;

const cleanups: (() => Promise<void> | void)[] = [];
const ends = { after: (cleanup: () => Promise<void> | void): void => void cleanups.unshift(cleanup) };

/** The README's failover, by the built program on a pseudo-terminal and in real time. */
async function failoverScreen(): Promise<string> {
  const stage = await openLiveStage(ends, { speed: 1 });
  await stage.run('check');
  await stage.nodeDies('pve2');
  await stage.run('check', 'db', '--count');
  const decided = await stage.run('decide', 'db');
  const [, plan = assert.fail(told(decided))] = /--plan (\w+)/.exec(decided.stdout) ?? [];
  const words = ['failover', 'db', '--plan', plan];
  const { raw, screen, code } = await talk([...words, '--inventory', stage.dir, '--state', stage.state], [], {
    cwd: stage.folder,
    columns: COLUMNS,
    within: 'env -u NO_COLOR',
  });
  assert.equal(code, 0, screen);
  return `<pre>${terminalHtml(`$ proxwarden ${words.join(' ')}\n${raw}`)}</pre>`;
}

/** The status block during the outage of the walkthrough. */
async function notesInOutage(): Promise<string> {
  const lab = openStage(WALKTHROUGH_LAB);
  try {
    await setUpHome({ mock }, lab);
    await transcriptOf(NOTES_STEPS, lab);
    const file =
      lab.stage.machines.clusterFs?.real(lab.stage.who, '/etc/pve/datacenter.cfg') ?? assert.fail();
    const notes = readFileSync(file, 'utf8').match(/(?<=^#).*/gm) ?? assert.fail('the notes are empty');
    return decodeURIComponent(notes.join('\n'));
  } finally {
    lab.stage.close();
    mock.reset();
  }
}

const styled = (style: string, body: string): string => `<!doctype html><style>${style}</style>${body}`;

const PICTURES: Readonly<Record<string, () => Promise<Picture>>> = {
  failover: async () => ({ html: styled(TERMINAL_STYLE, await failoverScreen()), width: 960 }),
  'notes-block': async () => ({ html: styled(NOTES_STYLE, await notesInOutage()), width: 800 }),
  'status-page': async () => ({
    ...(await pageAfter('test/integration/docs/screenshot', PAGE_STEPS)),
    width: 960,
    height: 620,
  }),
};

async function save(file: string, { html, width, height, at }: Picture): Promise<void> {
  const browser = await openBrowser(ends);
  await browser.send('Page.enable');
  const resize = (to: unknown): Promise<unknown> =>
    browser.send('Emulation.setDeviceMetricsOverride', {
      width,
      height: to,
      deviceScaleFactor: 1,
      mobile: false,
    });
  await resize(height ?? 600);
  // By the real clock the status page would be outdated, and turn gray.
  if (at !== undefined)
    await browser.send('Page.addScriptToEvaluateOnNewDocument', { source: `Date.now = () => ${at};` });
  const loaded = browser.next('Page.loadEventFired');
  await browser.send('Page.navigate', { url: `data:text/html;charset=utf-8,${encodeURIComponent(html)}` });
  await loaded;
  await resize(height ?? (await browser.evaluate('document.body.offsetHeight')));
  const { data } = z.object({ data: z.string() }).parse(await browser.send('Page.captureScreenshot'));
  writeFileSync(file, Buffer.from(data, 'base64'));
  console.log(file);
}

process.env['TZ'] = 'UTC';
const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(PICTURES);
for (const name of names) {
  const create = PICTURES[name] ?? assert.fail(`choose from ${Object.keys(PICTURES).join(', ')}`);
  try {
    await save(`docs/${name}.png`, await create());
  } finally {
    for (const cleanup of cleanups.splice(0)) await cleanup();
  }
}
