/** Sends a message through the notification system of the node that ProxWarden runs on (docs/dev/proxmox.md). */

import type { Kind } from '../../../model/about.ts';
import type { ExecResult, Runtime } from '../../../model/runtime.ts';
import { shellStep } from '../../../model/steps/steps.ts';
import { textOf } from '../../../util/advice.ts';
import { FailedError } from '../../../util/errors.ts';
import { foreignText } from '../../../util/text.ts';
import type { Message } from '../facts/message.ts';
import type { Notice } from '../facts/notices.ts';
import type { OutboxEntry } from '../queue/queue.ts';
import { mailOf, submitMail } from './mail.ts';

type ProxmoxRuntime = Pick<Runtime, 'clock' | 'exec' | 'mail'>;

/** Each of Proxmox's own targets may take 10 s. */
const CALL_MS = 30_000;
const LOCAL_MS = 5_000;
const QUEUE_WAITS_MS = [500, 1500, 3000];
const SEVERITY = { info: 'info', warning: 'warning', urgent: 'error' } as const;
const END_OF_OUTAGE: ReadonlySet<string | undefined> = new Set<Kind>(['up', 'up-again', 'node-back']);

/** In the service's sandbox, sendmail would wait forever to write there. */
const MAILDROP = '/var/spool/postfix/maildrop';
const FAILED = /could not notify via target .*/;
const DISABLED = /skipping disabled target .*/;
const NO_TEMPLATE =
  /`: (failed to render notification|could not render notification|could not load) template/;

/**
 * Prints the names of the targets that only pass mail to Postfix. `send` delivers at once, and logs each target's result
 * to stderr. From 9.3 on, `notify` may only queue the message for a worker that neither reports nor retries a failure.
 */
const NOTIFY = String.raw`
use filetest 'access'; use JSON::PP; use PVE::Cluster; use PVE::INotify; use PVE::Notify;
my $given = decode_json(do { local $/; <STDIN> });
die "cannot use sendmail\n" if -d $ARGV[0] && !-w $ARGV[0];
PVE::Cluster::cfs_update();
my $config = PVE::Notify::read_config();
$| = 1;
print "$_->{name}\n" for @{ $config->get_sendmail_endpoints() };
my $fields = { type => 'proxwarden', hostname => PVE::INotify::nodename() };
my @message = ($given->{severity}, 'proxwarden', $given->{data}, $fields);
$config->can('send') ? $config->send(@message) : PVE::Notify::notify(@message, $config);
`;

/** Filters the list, which may be longer than the output that `exec` keeps. */
const LIST_QUEUED = String.raw`
print grep { /"arrival_time": *(\d+)/ && $1 >= $ARGV[0] && $1 <= $ARGV[1] } qx(postqueue -j);
`;

/** Proxmox VE forwards root's mail to its notification system. A confined service can use SMTP, but not sendmail. */
const ROOT_MAIL = {
  kind: 'email',
  server: { host: '127.0.0.1', port: 25, tls: false, plaintext: true },
  from: 'root@localhost',
  to: ['root@localhost'],
} as const;

/** Postfix has the message and keeps trying, so it is sent again only for a target that has failed (`failure`). */
export class MailQueuedError extends FailedError {
  readonly sentAt: number;
  readonly failure: string | undefined;
  constructor(sentAt: number, failure: string | undefined) {
    super(
      `${failure === undefined ? '' : `${failure}; `}the mail of Proxmox VE is queued, but not delivered; run ${textOf(shellStep('postqueue -p', 'none'))} on the node to see why`,
    );
    this.sentAt = sentAt;
    this.failure = failure;
  }
}

/**
 * Owners filter by severity, to hide successful backups. So the end of an alarm gets the severity of that alarm, and a
 * request for action at least that of a warning.
 */
export function severityOf(notices: readonly Notice[]): NonNullable<Message['severity']> {
  const all = notices.flatMap(({ urgency, topic, about, next }) => {
    if (about?.wasUrgent === true || END_OF_OUTAGE.has(about?.kind)) return 'urgent';
    const isAllClear = topic === 'needs-person' && (about?.state === 'resolved' || about?.state === 'ended');
    return isAllClear || next !== undefined ? [urgency, 'warning'] : urgency;
  });
  return SEVERITY[(['urgent', 'warning'] as const).find((urgency) => all.includes(urgency)) ?? 'info'];
}

/** Resolves also if no matcher applies, which Proxmox does not report. Only an operator's test can show that. */
export async function sendThroughProxmox(
  message: Message,
  runtime: ProxmoxRuntime,
  signal: AbortSignal | undefined,
): Promise<void> {
  const sentAt = runtime.clock.now();
  const mail = mailOf(ROOT_MAIL, message, null);
  // A test must take the way of an urgent alert.
  const severity = message.severity ?? SEVERITY[message.topic === 'test' ? 'urgent' : message.urgency];
  const stdin = JSON.stringify({ severity, data: { title: mail.subject, text: mail.text } });
  const { exitCode, stdout, stderr, failure, notFound } = await perl(
    [NOTIFY, MAILDROP],
    { stdin, timeoutMs: CALL_MS, signal },
    runtime,
  );
  const notified = [...stderr.matchAll(/notified via target `([^`]+)`/g)].map(([, name = '']) => name);
  if (notified.some((name) => !stdout.split('\n').includes(name))) return;
  if (notified.length === 0) {
    // The call needs root, the package's templates, a running pmxcfs, and an interface that is internal.
    const isBroken = notFound === true || (exitCode ?? 0) !== 0 || NO_TEMPLATE.test(stderr);
    const why = logged(FAILED, stderr) ?? logged(DISABLED, stderr) ?? failure;
    if (isBroken) await submitMail(mail, LOCAL_MS, runtime, signal);
    else if (why !== undefined) throw new Error(why);
  }
  for (const waitMs of QUEUE_WAITS_MS) {
    await runtime.clock.sleep(waitMs, signal);
    if (!(await isMailQueued(sentAt, runtime, signal))) return;
  }
  throw new MailQueuedError(sentAt, notified.length === 0 ? undefined : logged(FAILED, stderr));
}

function logged(pattern: RegExp, log: string): string | undefined {
  const [line] = pattern.exec(log) ?? [];
  // The URL of a webhook may be a secret.
  return line && foreignText(line.replaceAll(/\w+:\/\/\S+/g, 'URL'));
}

/**
 * Whether this attempt sends the message again, for a target that has failed. That also queues another mail, so after
 * the first half hour the intervals double.
 */
export function isResendDue({ attempts, failedBesideMail }: OutboxEntry): boolean {
  return failedBesideMail !== undefined && (attempts < 8 || Number.isInteger(Math.log2(attempts)));
}

/** Goes by the time, since a mail's queue ID changes. False also if this user may not list the queue. */
export async function isMailQueued(
  sentAt: number,
  runtime: ProxmoxRuntime,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const range = [sentAt, sentAt + CALL_MS].map((ms) => String(Math.floor(ms / 1000)));
  const { stdout } = await perl([LIST_QUEUED, ...range], { stdin: '', timeoutMs: LOCAL_MS, signal }, runtime);
  return stdout !== '';
}

function perl(
  args: readonly string[],
  options: { readonly stdin: string; readonly timeoutMs: number; readonly signal: AbortSignal | undefined },
  runtime: ProxmoxRuntime,
): Promise<ExecResult> {
  const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C.UTF-8' };
  return runtime.exec({ file: '/usr/bin/perl', args: ['-e', ...args], env, ...options });
}
