/** Copies the titles of messages to the cluster log of Proxmox's web interface, which works without quorum. */

import { TOPICS } from '../../../inventory/schema/notify.ts';
import type { NotifyConfig, NotifyTarget } from '../../../model/inventory/notify.ts';
import type { Runtime } from '../../../model/runtime.ts';
import { isClusterFsRunning } from '../../../system/shared-files.ts';
import { plainText } from '../../../util/text.ts';
import { toAscii } from '../../formats/ascii.ts';
import type { Message } from '../facts/message.ts';

/** In the outbox the log is a target, so that it gets each message once, and bundled. */
export const CLUSTER_LOG: NotifyTarget = {
  name: 'the cluster log',
  topics: TOPICS,
  via: { kind: 'proxmox' },
};

const PRIORITY = { info: 'info', warning: 'warning', urgent: 'err' } as const;
const TIMEOUT_MS = 5_000;

const LOG = `
use PVE::Cluster; use PVE::SafeSyslog;
PVE::SafeSyslog::initlog('proxwarden');
PVE::Cluster::log_msg($ARGV[0], 'root@pam', scalar <STDIN>);
`;

export function targetsWithLog({ to, showInProxmox }: NotifyConfig): readonly NotifyTarget[] {
  return showInProxmox === true && isClusterFsRunning() ? [...to, CLUSTER_LOG] : to;
}

/** Returns its errors. They are not retried, because the log shows the time of the entry. */
export async function logTitle(
  { title, urgency }: Message,
  runtime: Pick<Runtime, 'exec'>,
  signal: AbortSignal | undefined,
): Promise<string[]> {
  const { exitCode, failure, stderr } = await runtime.exec({
    file: '/usr/bin/perl',
    args: ['-CI', '-e', LOG, PRIORITY[urgency]],
    env: { LC_ALL: 'C.UTF-8' },
    // The log shows other characters as escape sequences.
    stdin: toAscii(title),
    timeoutMs: TIMEOUT_MS,
    signal,
  });
  return exitCode === 0 ? [] : [`cannot write to the cluster log: ${plainText(failure ?? stderr)}`];
}
