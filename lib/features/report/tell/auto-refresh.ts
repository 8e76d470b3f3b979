/** Keeps an open page up to date, and turns it gray when it is no longer regenerated. */

import { createHash } from 'node:crypto';
import type { Severity } from './components.ts';
import { html, Html } from './html.ts';

/** How often the page polls for a newer version. */
const EVERY_MS = 60_000;
/** An older page turns gray. This is three times the five-minute interval at which cron should regenerate it. */
const OLD_MS = 900_000;

/**
 * The page's script. It does not reload while a section is expanded, because it is being read. It probes the
 * server before reloading, because a browser error page would never refresh. A local file is simply reloaded.
 */
const SCRIPT = `(() => {
  const root = document.documentElement;
  const icon = document.querySelector('link[rel=icon]');
  const look = () => {
    const old = Date.now() - Number(root.dataset.at) > ${OLD_MS};
    if (old && !root.classList.contains('old')) {
      root.classList.add('old');
      document.getElementById('old').hidden = false;
      icon.href = icon.dataset.old;
      document.title = 'OUTDATED: ' + document.title;
    }
    return old;
  };
  const renew = async () => {
    if (!look() && document.querySelector('details[open]:not(#to-fix)')) return;
    const there = location.protocol === 'file:' || (await fetch(location.href, { method: 'HEAD', cache: 'no-store' })).ok;
    if (there) location.reload();
  };
  look();
  setInterval(() => renew().catch(() => {}), ${EVERY_MS});
})();`;

/** The page loads nothing from elsewhere, and runs no other script, whatever names it shows. */
const POLICY = [
  "default-src 'none'",
  `script-src 'sha256-${createHash('sha256').update(SCRIPT).digest('base64')}'`,
  "style-src 'unsafe-inline'",
  'img-src data:',
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
].join('; ');

/** Favicons: a color and a symbol for each state. */
const ICONS: Readonly<Record<Severity, readonly [colour: string, sign: string]>> = {
  ok: ['#2da44e', 'm4.5 8.5 2.5 2.5 4.5-5'],
  warn: ['#bf8700', 'M8 4v5m0 3v0'],
  bad: ['#cf222e', 'm5 5 6 6m0-6-6 6'],
  mute: ['#6e7781', 'M5 8h6'],
};

function iconOf(kind: Severity): string {
  const [colour, sign] = ICONS[kind];
  const drawing = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16"><circle cx="8" cy="8" r="8" fill="${colour}"/><path d="${sign}" fill="none" stroke="#fff" stroke-width="2" stroke-linecap="round"/></svg>`;
  return `data:image/svg+xml,${encodeURIComponent(drawing)}`;
}

/** The end of the page's head. `state`: the worst of all that it shows. */
export function liveHead(state: Severity): Html {
  return html`<meta http-equiv="Content-Security-Policy" content="${POLICY}" />
    <noscript><meta http-equiv="refresh" content="${EVERY_MS / 1000}" /></noscript>
    <link rel="icon" href="${iconOf(state)}" data-old="${iconOf('mute')}" />`;
}

/** The script for the end of the page. */
export const LIVE_SCRIPT = new Html(`<script>${SCRIPT}</script>`);
