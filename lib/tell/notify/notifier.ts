/** Queues notices in the outbox and delivers them. */

import { mainTargets, type NotifyTarget } from '../../model/inventory/notify.ts';
import type { Runtime } from '../../model/runtime.ts';
import { thisProcess } from '../../state/lock/owner.ts';
import { mapAdvice } from '../../util/advice.ts';
import { messageOf, rethrowUnlessExpected } from '../../util/errors.ts';
import { groupBy } from '../../util/lists.ts';
import { redact } from '../../util/redact.ts';
import { plainText } from '../../util/text.ts';
import { MINUTE_MS } from '../../util/units.ts';
import { waitingFor } from '../../util/waits.ts';
import { CLUSTER_LOG, logTitle } from './channels/cluster-log.ts';
import { deliver, type DeliverRuntime } from './channels/deliver.ts';
import { isMailQueued, isResendDue, MailQueuedError, severityOf } from './channels/proxmox.ts';
import { withHost, type Button, type Message } from './facts/message.ts';
import type { Notice } from './facts/notices.ts';
import type { Progress } from './facts/progress.ts';
import { isProgram, type Incidents } from './incidents/incident.ts';
import { promisedTimes, recordMessage } from './incidents/news.ts';
import type { Findings } from './incidents/standing.ts';
import { withDownGuests } from './ledger/resolved.ts';
import { isEventOpen } from './queue/bundling.ts';
import type { OutboxStore } from './queue/outbox.ts';
import type { OutboxEntry } from './queue/queue.ts';
import { withOpenSteps } from './wording/action-required.ts';
import { atDelivery } from './wording/at-delivery.ts';
import { composeMessage, type OpenAlert } from './wording/compose.ts';
import { withoutEndedWarnings, withoutLogDetails } from './wording/for-people.ts';

const TEXT_MAX = 2000;

type ButtonSource = (target: NotifyTarget, notices: readonly Notice[]) => readonly Button[];

export interface Notifier {
  /**
   * Queues notices durably. Those for `only` one target bypass the incidents. Never throws, because a notification
   * problem must not stop a failover.
   */
  add(notices: readonly Notice[], only?: NotifyTarget): void;
  /** Sets the source of buttons. It is called for each delivery, so that no queued message contains a code. */
  useButtons(source: ButtonSource): void;
  /** Like `add`, for notices that an earlier run should have sent. On first use they are only recorded as known. */
  recover(notices: readonly Notice[]): void;
  /** Sends the due messages, one per target. Failed messages stay in the outbox. Never rejects. */
  flush(signal?: AbortSignal): Promise<void>;
  /** Whether a notice of the last minute has yet to be sent, which the next full run may do. */
  hasNews(): boolean;
  /** Updates the incidents with the conditions that a poll has found. */
  review(findings: Findings): void;
  /** By guest: until when the last message holds that has asked for nothing. One that is about to be sent holds until then. */
  promisedTimes(): Record<string, number>;
  /** The queued notices whose last delivery has failed. */
  undelivered(): readonly Notice[];
  /** Whether one of them is still urgent. Beside other targets, `proxmox` does not count: many homes cannot send mail. */
  hasStuckAlert(): boolean;
  /** Since when all targets that get alerts have failed; null: one has not. A reminder repeats what has arrived. */
  unheardSince(): number | null;
  /** The error messages since the last call. */
  failures(): readonly string[];
}

export interface NotifierDeps {
  readonly targets: readonly NotifyTarget[];
  readonly outbox: OutboxStore;
  /** Where the commands in a message are to be run. Default: this host's name. */
  readonly host?: string | undefined;
  /** Every node has ProxWarden, so a command works on any of them. */
  readonly runsOnAllNodes?: boolean;
  /** A node without quorum sends one alert for all guests, and no operation makes progress there. */
  readonly isIsolated?: boolean;
  /** Reads the present. Without it, notices are sent at once, and as they were queued. */
  readonly progress?: () => Progress;
  readonly runtime: DeliverRuntime & Pick<Runtime, 'clock' | 'runner' | 'account'>;
}

export function createNotifier({
  targets,
  outbox,
  host,
  runsOnAllNodes,
  isIsolated = false,
  progress,
  runtime,
}: NotifierDeps): Notifier {
  const failures: string[] = [];
  const main = mainTargets(targets);
  // Proxmox VE takes seconds for each message, which must not delay the response to a button.
  const lanes = [main, targets.filter((target) => !main.includes(target))].map((members) => ({
    members,
    last: Promise.resolve(),
  }));

  let buttonsFor: ButtonSource = () => [];

  const ownHost = (): string => (runtime.runner?.self ?? thisProcess()).host;

  const readProgress = (): Progress | undefined => tolerate(() => progress?.());
  const readForIncidents = (): Progress | undefined => (isIsolated ? undefined : readProgress());

  function asOfNow(queued: readonly Notice[]): readonly Notice[] {
    const present = readProgress();
    if (present === undefined) return queued;
    return atDelivery(queued, present).map((notice) => sanitize(withDownGuests(notice, present.state)));
  }

  function failedEntries(): OutboxEntry[] {
    return tolerate(() => outbox.waiting())?.filter(({ failure }) => failure !== null) ?? [];
  }

  function messageFor(target: NotifyTarget, notices: readonly Notice[], open: readonly OpenAlert[]): Message {
    const whole = withHost(
      composeMessage(notices, runtime.clock.now(), open),
      host ?? ownHost(),
      runsOnAllNodes,
      runtime.account?.(),
    );
    const message = isProgram(target) ? whole : { ...whole, text: withoutLogDetails(whole.text) };
    if (target.via.kind === 'proxmox') return { ...message, severity: severityOf(notices) };
    const buttons = tolerate(() => buttonsFor(target, notices)) ?? [];
    return buttons.length === 0 ? message : { ...message, buttons };
  }

  function contentFor(target: NotifyTarget, news: readonly Notice[]): ReturnType<typeof withOpenSteps> {
    const present = target === CLUSTER_LOG ? undefined : readProgress();
    if (present === undefined) return { notices: asOfNow(news), open: [] };
    const { notices, open } = withOpenSteps(
      asOfNow(news),
      tolerate(() => outbox.incidents()) ?? {},
      target,
      present,
    );
    return { notices: notices.map(sanitize), open };
  }

  /** An alert matters more than its button or its bundling, so their errors are only reported. */
  function tolerate<T>(read: () => T): T | undefined {
    try {
      return read();
    } catch (error) {
      rethrowUnlessExpected(error, undefined);
      failures.push(error.message);
      return undefined;
    }
  }

  async function flushNow(members: readonly NotifyTarget[], signal: AbortSignal | undefined): Promise<void> {
    if (members.length === 0) return;
    let present: Progress | undefined;
    const due = outbox.take(targets, {
      isOpen: (notice) => (present ??= readProgress()) !== undefined && isEventOpen(notice, present),
      only: members,
      host: ownHost(),
      progress: readForIncidents,
    });
    await Promise.all(
      members.map(async (target) => {
        const own = due.filter((entry) => entry.target === target.name);
        // A mail's retry goes to fewer recipients than a new mail.
        const batchOf = ({ mailedAt, delivered }: OutboxEntry): string | number | undefined =>
          target.via.kind === 'email' ? delivered?.join() : mailedAt?.[ownHost()];
        for (const entries of groupBy(own, batchOf).values()) await send(target, entries, signal);
      }),
    );
  }

  /** A message that waits in this node's mail queue is only looked for there, unless another target has failed. */
  async function send(
    target: NotifyTarget,
    entries: readonly OutboxEntry[],
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const [first] = entries;
    const mailedAt = entries.some(isResendDue) ? undefined : first?.mailedAt?.[ownHost()];
    const queued = entries.map(({ notice }) => notice);
    const news = isProgram(target) ? queued : withoutEndedWarnings(queued);
    if (news.length === 0) return void outbox.settle(entries, null);
    // A notice that has joined since may be an alarm, which needs the message's own title and buttons.
    const isRetry = entries.every((entry) => entry.delivered !== undefined);
    const delivered = new Set(isRetry ? first?.delivered : []);
    const [{ notices: current, open }, before] = [contentFor(target, news), delivered.size];
    const recordCurrent = (incidents: Incidents): void => record(incidents, target, current);
    try {
      if (target === CLUSTER_LOG)
        failures.push(...(await logTitle(composeMessage(current, runtime.clock.now()), runtime, signal)));
      else if (mailedAt === undefined)
        await waitingFor(
          `${target.name} to accept a notification`,
          deliver(target, messageFor(target, current, open), runtime, signal, delivered),
        );
      else if (await isMailQueued(mailedAt, runtime, signal))
        throw new MailQueuedError(mailedAt, first?.failedBesideMail);
      outbox.settle(entries, null, {}, recordCurrent);
    } catch (error) {
      const why = messageOf(error);
      failures.push(why);
      const mailed =
        error instanceof MailQueuedError
          ? { mailedAt: { [ownHost()]: error.sentAt }, failedBesideMail: error.failure }
          : undefined;
      const arrived = delivered.size === 0 ? undefined : { delivered: [...delivered] };
      // One refused recipient must not keep the others from their next message.
      const lost = outbox.settle(
        entries,
        why,
        mailed ?? arrived,
        delivered.size > before ? recordCurrent : undefined,
      );
      for (const { notice } of lost) failures.push(`gave up notifying ${target.name} of "${notice.title}"`);
    }
  }

  function record(incidents: Incidents, target: NotifyTarget, notices: readonly Notice[]): void {
    const present = readForIncidents();
    if (present !== undefined) recordMessage(incidents, target, notices, present);
  }

  function put(notices: readonly Notice[], recipients: () => readonly NotifyTarget[]): void {
    if (targets.length === 0 || notices.length === 0) return;
    const clean = notices.map(sanitize);
    try {
      const to = recipients();
      outbox.add(clean, to, to === targets ? readForIncidents : undefined);
    } catch (error) {
      failures.push(`cannot queue the notification "${clean[0]?.title ?? ''}": ${messageOf(error)}`);
    }
  }

  return {
    add: (notices, only) => put(notices, () => (only === undefined ? targets : [only])),
    useButtons: (source) => void (buttonsFor = source),
    recover: (notices) => put(notices, () => (outbox.exists() ? targets : [])),
    async flush(signal) {
      // A lane's flushes run in sequence. Notices added in the meantime go out with the next one.
      for (const lane of lanes)
        lane.last = lane.last
          .then(() => (signal?.aborted === true ? undefined : flushNow(lane.members, signal)))
          .catch((error: unknown) => void failures.push(messageOf(error)));
      await Promise.all(lanes.map(({ last }) => last));
    },
    hasNews: () =>
      tolerate(() => outbox.waiting())?.some(
        ({ failure, notice }) => failure === null && Math.abs(runtime.clock.now() - notice.at) < MINUTE_MS,
      ) === true,
    review(findings) {
      const asking = findings.asking.map(sanitize);
      if (targets.length > 0)
        tolerate(() => outbox.review({ ...findings, asking }, targets, readForIncidents));
    },
    promisedTimes() {
      const queued = (tolerate(() => outbox.waiting()) ?? []).flatMap(({ failure, notice: { container } }) =>
        failure === null && container !== null ? [[container, Infinity] as const] : [],
      );
      return { ...promisedTimes(tolerate(() => outbox.incidents()) ?? {}), ...Object.fromEntries(queued) };
    },
    undelivered: () => failedEntries().map(({ notice }) => notice),
    hasStuckAlert() {
      const stuck = failedEntries().filter(({ target }) => main.some(({ name }) => name === target));
      return (
        stuck.length > 0 &&
        asOfNow(stuck.map(({ notice }) => notice)).some(({ urgency }) => urgency === 'urgent')
      );
    },
    unheardSince() {
      const failed = failedEntries().filter(({ notice }) => notice.about?.since === undefined);
      const times = main
        .filter(({ topics }) => topics.includes('needs-person'))
        .map(({ name }) => failed.flatMap(({ target, notice }) => (target === name ? notice.at : [])));
      return times.some(({ length }) => length === 0)
        ? null
        : Math.max(0, ...times.map((all) => Math.min(...all)));
    },
    failures: () => [...new Set(failures.splice(0))],
  };
}

function sanitize(notice: Notice): Notice {
  return {
    ...notice,
    key: redact(notice.key),
    title: plainText(redact(notice.title), 200),
    text: plainText(redact(notice.text), TEXT_MAX),
    ...(notice.next === undefined
      ? {}
      : { next: mapAdvice(notice.next, { words: (words) => redact(words).slice(0, TEXT_MAX) }) }),
  };
}
