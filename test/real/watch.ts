/** Feeds the observer from a real node: live over ssh, and afterwards from a record of the time without a connection. */

import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { shellQuote } from '../../lib/system/sh.ts';
import type { Copy, Observer } from './observer.ts';
import type { Ssh } from './ssh.ts';

export const LIST_COPIES = 'test/real/list-copies.sh';
const SCRIPT = shellQuote(readFileSync(LIST_COPIES, 'utf8'));

const SERVICE = 'acceptance-suite-recorder';
const DIRECTORY = `/var/lib/${SERVICE}`;
const UNIT_FILE = `/etc/systemd/system/${SERVICE}.service`;
/** A service, so that it also sees the guests that a disconnected node starts at boot. */
const UNIT = `[Unit]
Before=pve-guests.service
[Service]
ExecStart=/bin/bash ${DIRECTORY}/list-copies.sh record
StandardOutput=append:${DIRECTORY}/record
Restart=always
[Install]
WantedBy=multi-user.target
`;

export const START_RECORDER =
  `mkdir -p ${DIRECTORY} && printf %s ${SCRIPT} >${DIRECTORY}/list-copies.sh && ` +
  `printf %s ${shellQuote(UNIT)} >${UNIT_FILE} && systemctl -q enable --now ${SERVICE} && ` +
  `sync ${DIRECTORY}/list-copies.sh ${UNIT_FILE} /etc/systemd/system/multi-user.target.wants`;
export const REMOVE_RECORDER = `if [ -e ${UNIT_FILE} ]; then systemctl -q disable --now --no-reload ${SERVICE}; fi; rm -rf ${UNIT_FILE} ${DIRECTORY}`;

/** Prints the node's time, its record, `live`, and then the current lists. */
const SESSION = `date +%s%6N; cat ${DIRECTORY}/record 2>/dev/null; echo; echo live; exec bash -c ${SCRIPT}`;

/** Returns a function that passes the lines of one session to the observer. */
export function sessionReader(node: string, observer: Observer, now: () => number): (line: string) => void {
  let offsetMs: number | undefined;
  let isLive = false;
  return (line) => {
    if (line === 'live') isLive = true;
    // A power cut may leave a torn line in the record.
    if (!/^\d{16}( \d+,(container|vm),\S*)*$/.test(line)) return;
    const [microseconds, ...words] = line.split(' ');
    const nodeTime = Number(microseconds) / 1000;
    const copies = words.map((word): Copy => {
      const [vmid, kind, name = '', ...macs] = word.split(',');
      return {
        node,
        vmid: Number(vmid),
        kind: kind === 'vm' ? 'vm' : 'container',
        name,
        macs: macs.map((mac) => mac.toUpperCase()),
      };
    });
    if (offsetMs === undefined) offsetMs = now() - nodeTime;
    else if (isLive) observer.report(node, copies);
    else observer.recall(node, copies, nodeTime + offsetMs);
  };
}

/** Reports the node's copies until `signal` aborts, and reconnects whenever the connection ends. */
export async function watch(node: string, ssh: Ssh, observer: Observer, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    await ssh.stream(node, SESSION, signal, sessionReader(node, observer, Date.now));
    // A connected node that ends the session is shutting down or has been reset.
    if (!signal.aborted && !observer.isDisconnected(node)) observer.forget(node);
    await sleep(500);
  }
}
