/** `npm run screenshot`: fails and recovers a node in a lab, and saves the status page as the README's picture. */

import { writeFileSync } from 'node:fs';
import * as z from 'zod';
import { openBrowser } from '../tell/report/browser.ts';
import { pageAfter } from './lab-page.ts';

const FILE = 'docs/status-page.png';
const STEPS = ['cron 600', 'kill pve2', 'cron 20', 'revive pve2', 'cron 100'];
const VIEWPORT = { width: 960, height: 620, deviceScaleFactor: 1, mobile: false };

process.env['TZ'] = 'UTC';
const { html, at } = await pageAfter('test/integration/docs/screenshot', STEPS);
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
