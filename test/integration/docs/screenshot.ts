/** `npm run screenshot`: fails and recovers a node in a lab, and saves the status page as the README's picture. */

import { writeFileSync } from 'node:fs';
import * as z from 'zod';
import { carryOut } from '../../scenarios/harness/steps.ts';
import { openBrowser } from '../tell/report/browser.ts';
import { openStage } from './transcripts.ts';

const FILE = 'docs/status-page.png';
const STEPS = ['cron 600', 'kill pve2', 'cron 20', 'revive pve2', 'cron 100', 'run report --format html'];
const VIEWPORT = { width: 1200, height: 696, deviceScaleFactor: 1, mobile: false };

/** The page, and the lab's time at which it was written. */
async function statusPage(): Promise<{ readonly html: string; readonly at: number }> {
  const { stage, shown } = openStage('test/integration/docs/screenshot');
  try {
    for (const step of STEPS) {
      await carryOut(stage, step);
      await stage.run(stage.settled());
    }
    return { html: shown.at(-1)?.lines.join('\n') ?? '', at: stage.clock.now() };
  } finally {
    stage.close();
  }
}

process.env['TZ'] = 'UTC';
const { html, at } = await statusPage();
const cleanups: (() => Promise<void>)[] = [];
try {
  const browser = await openBrowser({ after: (cleanup) => void cleanups.push(cleanup) });
  await browser.send('Page.enable');
  await browser.send('Emulation.setDeviceMetricsOverride', VIEWPORT);
  // By the real clock the page would be outdated, and turn gray.
  await browser.send('Page.addScriptToEvaluateOnNewDocument', { source: `Date.now = () => ${at};` });
  const loaded = browser.next('Page.loadEventFired');
  await browser.send('Page.navigate', { url: `data:text/html;charset=utf-8,${encodeURIComponent(html)}` });
  await loaded;
  const { data } = z.object({ data: z.string() }).parse(await browser.send('Page.captureScreenshot'));
  writeFileSync(FILE, Buffer.from(data, 'base64'));
  console.log(FILE);
} finally {
  for (const cleanup of cleanups) await cleanup();
}
