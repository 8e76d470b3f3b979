/** Queues notices in the outbox and delivers them. */
import type { Clock } from '../../util/clock.ts';
import { messageOf } from '../../util/errors.ts';
import type { NotifyTarget } from '../../model/inventory/notify.ts';
import { redact } from '../../util/redact.ts';
import type { OutboxStore } from './outbox.ts';
import { plainText } from '../../util/text.ts';
import { deliver, type DeliverRuntime } from './deliver.ts';
import { composeMessage } from './message.ts';
import type { Notice } from './notices.ts';
import { waitingFor } from '../../util/waits.ts';

const TEXT_MAX = 2000;

export interface Notifier {
  /** Queues notices durably. Never throws, because a notification problem must not stop a failover. */
  add(notices: readonly Notice[]): void;
  /** Like `add`, for notices that an earlier run should have sent. On first use they are only recorded as known. */
  recover(notices: readonly Notice[]): void;
  /** Sends the due messages, one per target. Failed messages stay in the outbox. Never rejects. */
  flush(signal?: AbortSignal): Promise<void>;
  /** The error messages since the last call. */
  failures(): readonly string[];
}

export interface NotifierDeps {
  readonly targets: readonly NotifyTarget[];
  readonly outbox: OutboxStore;
  readonly runtime: DeliverRuntime & { readonly clock: Clock };
}

export function createNotifier({ targets, outbox, runtime }: NotifierDeps): Notifier {
  const failures: string[] = [];
  let last: Promise<void> = Promise.resolve();

  async function flushNow(signal: AbortSignal | undefined): Promise<void> {
    if (targets.length === 0) return;
    const due = outbox.take(targets);
    await Promise.all(
      targets.map(async (target) => {
        const own = due.filter((entry) => entry.target === target.name);
        if (own.length === 0) return;
        try {
          const message = composeMessage(own.map((entry) => entry.notice));
          await waitingFor(
            `${target.name} to accept a notification`,
            deliver(target, message, runtime, signal),
          );
          outbox.settle(own, null);
        } catch (error) {
          const why = messageOf(error);
          failures.push(why);
          for (const { notice } of outbox.settle(own, why))
            failures.push(`gave up notifying ${target.name} of "${notice.title}"`);
        }
      }),
    );
  }

  function put(notices: readonly Notice[], silent: () => boolean): void {
    if (targets.length === 0 || notices.length === 0) return;
    const clean = notices.map((notice) => ({
      ...notice,
      key: redact(notice.key),
      title: plainText(redact(notice.title), 200),
      text: plainText(redact(notice.text), TEXT_MAX),
      ...(notice.next === undefined ? {} : { next: plainText(redact(notice.next), TEXT_MAX) }),
    }));
    try {
      outbox.add(clean, silent() ? [] : targets);
    } catch (error) {
      failures.push(`cannot queue the notification "${clean[0]?.title ?? ''}": ${messageOf(error)}`);
    }
  }

  return {
    add: (notices) => put(notices, () => false),
    recover: (notices) => put(notices, () => !outbox.exists()),
    flush(signal) {
      // Flushes run in sequence. Notices added in the meantime go out with the next one.
      last = last
        .then(() => (signal?.aborted === true ? undefined : flushNow(signal)))
        .catch((error: unknown) => void failures.push(messageOf(error)));
      return last;
    },
    failures: () => failures.splice(0),
  };
}
