/** Tests the page in a real browser: light and dark, phone and desktop, keyboard and screen reader. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import * as z from 'zod';
import { reportPage } from '../../lib/features/report/tell/page.ts';
import { pageAfter } from '../integration/docs/lab-page.ts';
import { CHROMIUM, openBrowser, type Browser } from '../integration/tell/report/browser.ts';
import { sampleReport } from '../integration/tell/report/sample.ts';
import { REPORT_DIR } from '../support/switches.ts';

const SHOTS = REPORT_DIR;

/** Colors and widths are independent, so two combinations cover all of them. */
const LOOKS = [
  ['light', 320, 640],
  ['dark', 1280, 900],
  ...(SHOTS === undefined
    ? []
    : ([
        ['dark', 320, 640],
        ['light', 1280, 900],
      ] as const)),
] as const;

/** Runs in the page: finds texts whose contrast to their background is less than WCAG's AA demands (4.5; 3 for large ones). */
const PALE = `(() => {
  const numbers = (colour) => colour.match(/[\\d.]+/g).map(Number);
  const light = ([r, g, b]) => [r, g, b].map((c) => c / 255)
    .map((c) => (c <= 0.03928 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4))
    .reduce((sum, c, i) => sum + c * [0.2126, 0.7152, 0.0722][i], 0);
  const behind = (element) => {
    for (let e = element; e; e = e.parentElement) {
      const [r, g, b, a = 1] = numbers(getComputedStyle(e).backgroundColor);
      if (a > 0) return [r, g, b];
    }
    return [255, 255, 255];
  };
  const pale = [];
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  for (let node = walker.nextNode(); node; node = walker.nextNode()) {
    const element = node.parentElement;
    if (node.textContent.trim() === '' || element.getClientRects().length === 0) continue;
    const style = getComputedStyle(element);
    const [a, b] = [light(numbers(style.color)), light(behind(element))];
    const ratio = (Math.max(a, b) + 0.05) / (Math.min(a, b) + 0.05);
    if (ratio < (parseFloat(style.fontSize) >= 24 ? 3 : 4.5)) pale.push(ratio.toFixed(1) + ' ' + node.textContent.trim());
  }
  return pale;
})()`;

const Tree = z.object({
  nodes: z.array(
    z.object({
      ignored: z.boolean(),
      role: z.object({ value: z.string() }).optional(),
      name: z.object({ value: z.string() }).optional(),
    }),
  ),
});

/** The roles and names that a screen reader gets. */
async function spoken(browser: Browser): Promise<readonly (readonly [role: string, name: string])[]> {
  const { nodes } = Tree.parse(await browser.send('Accessibility.getFullAXTree'));
  return nodes
    .filter((node) => !node.ignored)
    .map((node) => [node.role?.value ?? '', node.name?.value ?? ''] as const);
}

async function press(browser: Browser, key: string, text?: string): Promise<void> {
  const common = {
    key,
    code: key,
    windowsVirtualKeyCode: key === 'Tab' ? 9 : 13,
    ...(text === undefined ? {} : { text }),
  };
  await browser.send('Input.dispatchKeyEvent', { type: 'keyDown', ...common });
  await browser.send('Input.dispatchKeyEvent', { type: 'keyUp', ...common });
}

/** Sets the page's time to `now`; `tick()` is its next minute. */
async function pretend(browser: Browser, now: number): Promise<void> {
  const source = `Date.now = () => ${now}; window.setInterval = (next) => { window.tick = next; };`;
  await browser.send('Page.addScriptToEvaluateOnNewDocument', { source });
}

function unfold(browser: Browser, isOpen: boolean): Promise<unknown> {
  return browser.evaluate(`document.querySelectorAll('details').forEach((each) => (each.open = ${isOpen}))`);
}

const skip = CHROMIUM === undefined ? 'there is no Chromium here (apt install chromium)' : false;

test('the page fetches nothing, is readable, and is accessible by keyboard', { skip }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'proxwarden-page-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const file = join(folder, 'report.html');
  const report = await sampleReport();
  writeFileSync(file, reportPage(report));
  const browser = await openBrowser(t);
  for (const domain of ['Page', 'Network', 'Runtime', 'Log', 'Accessibility'])
    await browser.send(`${domain}.enable`);
  await pretend(browser, report.at);
  const loaded = browser.next('Page.loadEventFired');
  await browser.send('Page.navigate', { url: pathToFileURL(file).href });
  await loaded;
  await unfold(browser, true);
  for (const [scheme, width, height] of LOOKS) {
    const where = `${scheme}, ${width} wide`;
    await browser.send('Emulation.setEmulatedMedia', {
      features: [{ name: 'prefers-color-scheme', value: scheme }],
    });
    await browser.send('Emulation.setDeviceMetricsOverride', {
      width,
      height,
      deviceScaleFactor: 1,
      mobile: width < 600,
    });
    assert.deepEqual(await browser.evaluate(PALE), [], where);
    assert.equal(
      await browser.evaluate('document.documentElement.scrollWidth'),
      width,
      `${where}: it must not scroll sideways`,
    );
    if (SHOTS === undefined) continue;
    const shot = z
      .object({ data: z.string() })
      .parse(await browser.send('Page.captureScreenshot', { captureBeyondViewport: true }));
    writeFileSync(join(SHOTS, `${scheme}-${width}.png`), Buffer.from(shot.data, 'base64'));
  }
  const all = await spoken(browser);
  const has = (role: string, name: RegExp): boolean => all.some(([r, n]) => r === role && name.test(n));
  assert.ok(has('heading', /^ProxWarden: 6 of 7/) && has('heading', /^web is down/) && has('main', /^$/));
  assert.ok(has('DisclosureTriangle', /^web down .* \d+ of 90 monitored days with an outage$/));
  assert.ok(has('DisclosureTriangle', /^mail up backup too old/));
  assert.ok(has('image', /^web: 1 of 72 monitored hours with a failure$/));
  assert.ok(has('image', /^web: hourly latency, up to \d+ ms$/));
  await unfold(browser, false);
  await press(browser, 'Tab');
  assert.equal(await browser.evaluate('document.activeElement.textContent'), 'Skip to the guests');
  assert.ok(
    await browser.evaluate('document.activeElement.getBoundingClientRect().left >= 0'),
    'visible when focused',
  );
  await press(browser, 'Tab');
  await press(browser, 'Enter', '\r');
  assert.equal(
    await browser.evaluate('document.activeElement.parentElement.open'),
    true,
    'opened with the keyboard',
  );
  const asked = browser.events.filter((e) => e.method === 'Network.requestWillBeSent');
  assert.equal(asked.length, 1, JSON.stringify(asked));
  const trouble = browser.events.filter((e) =>
    [
      'Page.javascriptDialogOpening',
      'Log.entryAdded',
      'Runtime.exceptionThrown',
      'Runtime.consoleAPICalled',
    ].includes(e.method),
  );
  assert.deepEqual(trouble, []);
  assert.equal(
    await browser.evaluate(
      '[...document.querySelectorAll("script, img, link, iframe")].map((e) => e.tagName).join()',
    ),
    'LINK,SCRIPT',
  );
});

test(
  'on a phone, an outage of five guests and its next step are on the first screen',
  { skip },
  async (t) => {
    const { html, at } = await pageAfter('test/programs/page', ['cron 2', 'kill pve1', 'cron 4']);
    const browser = await openBrowser(t);
    await browser.send('Page.enable');
    await pretend(browser, at);
    await browser.send('Emulation.setDeviceMetricsOverride', {
      width: 390,
      height: 664,
      deviceScaleFactor: 1,
      mobile: true,
    });
    const loaded = browser.next('Page.loadEventFired');
    await browser.send('Page.navigate', { url: `data:text/html;charset=utf-8,${encodeURIComponent(html)}` });
    await loaded;
    const firstScreen = await browser.evaluate(`[...document.querySelectorAll('h1, h2, p')]
    .filter((each) => each.checkVisibility() && each.getBoundingClientRect().bottom <= 664)
    .map((each) => each.innerText).join(' ')`);
    assert.match(
      String(firstScreen),
      /0 of 5 .* are down, since \d\d:\d\d .*proxwarden failover --node pve1/,
    );
    assert.match(html, /% of 5 min/);
    assert.doesNotMatch(html, /[39]0 days/);
    const height = Number(await browser.evaluate('document.documentElement.scrollHeight'));
    t.diagnostic(`${height} pixels`);
    assert.ok(height <= 2000, `${height} pixels`);
  },
);

test(
  'the page reloads unless details are open or the server is down, and turns gray when outdated',
  { skip },
  async (t) => {
    const report = await sampleReport();
    const served = { page: reportPage(report), status: 200, times: 0 };
    const server = createServer(({ method }, answer) => {
      if (method === 'GET') served.times += 1;
      answer.writeHead(served.status, { 'content-type': 'text/html' }).end(served.page);
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    t.after(() => {
      server.closeAllConnections();
      server.close();
    });
    const browser = await openBrowser(t);
    for (const domain of ['Page', 'Runtime']) await browser.send(`${domain}.enable`);
    await pretend(browser, report.at + 14 * 60_000);
    const loaded = async (begin: () => Promise<unknown>): Promise<void> => {
      const next = browser.next('Page.loadEventFired');
      await begin();
      await next;
    };
    const { port } = z.object({ port: z.number() }).parse(server.address());
    await loaded(() => browser.send('Page.navigate', { url: `http://127.0.0.1:${port}/` }));
    const stays = async (why: string): Promise<void> => {
      await browser.evaluate('window.same = true; tick()');
      assert.equal(await browser.evaluate('window.same'), true, why);
    };
    const looks = (): Promise<unknown> =>
      browser.evaluate(`[
        document.title.startsWith('OUTDATED: '),
        document.getElementById('old').getClientRects().length > 0,
        getComputedStyle(document.documentElement).filter,
        decodeURIComponent(document.querySelector('link').href).includes('#6e7781'),
      ]`);
    const old = [true, true, 'grayscale(1)', true];
    assert.deepEqual(await looks(), [false, false, 'none', false]);
    await browser.evaluate('document.querySelector("details").open = true');
    await stays('details are open');
    await browser.evaluate('document.querySelector("details").open = false');
    served.status = 503;
    await stays('an error page would never reload');
    served.status = 200;
    served.page = reportPage({ ...report, containers: [] });
    await loaded(() => browser.evaluate('void tick()'));
    assert.match(String(await browser.evaluate('document.title')), /^the inventory is empty/);
    assert.equal(served.times, 2);
    await browser.evaluate(`Date.now = () => ${report.at + 16 * 60_000}`);
    served.status = 503;
    await stays('both the report job and the server have stopped');
    assert.deepEqual(await looks(), old);
  },
);
