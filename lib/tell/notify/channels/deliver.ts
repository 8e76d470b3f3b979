/** Sends one message to one target. */

import { channel } from 'node:diagnostics_channel';
import { request } from 'undici';
import { whyUnsafeToRun } from '../../../inventory/resolve/programs.ts';
import { readSecret, readToken } from '../../../inventory/secrets.ts';
import type { NotifyTarget, NotifyChannel } from '../../../model/inventory/notify.ts';
import type { SecretRef } from '../../../model/inventory/references.ts';
import type { Runtime } from '../../../model/runtime.ts';
import { withCertificateHint } from '../../../system/certificate.ts';
import { withDeadline } from '../../../util/clock.ts';
import { FailedError, messageOf } from '../../../util/errors.ts';
import { readUpTo } from '../../../util/read-body.ts';
import { redact } from '../../../util/redact.ts';
import { plainText } from '../../../util/text.ts';
import { errorInResponse, replyText } from '../../response-errors.ts';
import type { Message } from '../facts/message.ts';
import { digestsOf, remainderOf } from '../wording/continued.ts';
import { httpRequestOf, partsFor, type HttpRequest, type HttpVia } from './http-requests.ts';
import { mailOf, RecipientsRefusedError, submitMail } from './mail.ts';
import { sendThroughProxmox } from './proxmox.ts';
import { isReceipt } from './receipts.ts';

/** A slower service counts as unreachable, and the message waits in the outbox. */
const TIMEOUT_MS = 10_000;
/** A receipt may repeat the whole message. */
const MAX_RESPONSE_LENGTH = 1024 ** 2;
const QUOTED_LENGTH = 4096;

/** Shows each message before a service's format drops its `items`. The tests of their truth subscribe to it. */
export const outgoingMessages = channel('proxwarden:message');

export type DeliverRuntime = Pick<
  Runtime,
  'clock' | 'env' | 'httpDispatcher' | 'dispatcher' | 'exec' | 'mail'
>;

/**
 * Sends the message. Rejects with FailedError or InputError, naming the target and its response. `delivered`: the
 * digests of what has arrived in earlier attempts; each part adds its own, and a mail its recipients.
 */
export async function deliver(
  { name, via, statusPage }: NotifyTarget,
  content: Message,
  runtime: DeliverRuntime,
  signal?: AbortSignal,
  delivered = new Set<string>(),
): Promise<void> {
  const message = statusPage === undefined ? content : { ...content, url: statusPage };
  outgoingMessages.publish(message);
  const read = (ref: SecretRef): string => readToken(ref, runtime.env);
  const failed: Failed = (why, cause) =>
    new FailedError(`cannot notify ${name} (${via.kind}): ${plainText(redact(why), 200)}`, { cause });
  try {
    if (via.kind === 'exec') return await runProgram(via, message, runtime, signal, failed);
    if (via.kind === 'proxmox') return await sendThroughProxmox(message, runtime, signal);
    if (via.kind !== 'email') {
      for (const part of partsFor(via, remainderOf(message, delivered))) {
        await sendHttp(httpRequestOf(via, part, read), via, runtime, signal, failed);
        for (const digest of digestsOf(part)) delivered.add(digest);
      }
      return;
    }
    const password = via.password === undefined ? null : readSecret(via.password, runtime.env);
    const to = via.to.filter((recipient) => !delivered.has(recipient));
    if (to.length === 0) return;
    await submitMail(mailOf({ ...via, to }, message, password), TIMEOUT_MS, runtime, signal);
  } catch (error) {
    if (error instanceof RecipientsRefusedError)
      for (const recipient of error.accepted) delivered.add(recipient);
    if (error instanceof FailedError || signal?.aborted === true) throw error;
    throw failed(withCertificateHint(messageOf(error)), error);
  }
}

type Failed = (why: string, cause?: unknown) => FailedError;

async function runProgram(
  { path, args, timeoutMs }: Extract<NotifyChannel, { readonly kind: 'exec' }>,
  message: Message,
  runtime: DeliverRuntime,
  signal: AbortSignal | undefined,
  failed: Failed,
): Promise<void> {
  const unsafeReason = whyUnsafeToRun(path, runtime.env);
  if (unsafeReason !== null) throw failed(unsafeReason);
  const result = await runtime.exec({
    file: path,
    args,
    env: {
      PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
      LC_ALL: 'C.UTF-8',
      PROXWARDEN_HOOK: 'notify',
      PROXWARDEN_TITLE: message.title,
      PROXWARDEN_TOPIC: message.topic,
      PROXWARDEN_URGENCY: message.urgency,
      PROXWARDEN_CONTAINERS: message.containers.join(' '),
    },
    stdin: `${JSON.stringify({ ...message, at: new Date(message.at).toISOString() })}\n`,
    timeoutMs,
    signal,
  });
  if (result.exitCode === 0) return;
  const output = result.stderr.trim() || result.stdout.trim();
  const why =
    result.failure ??
    (result.exitCode === null
      ? 'the program was killed by a signal'
      : `the program exited with code ${result.exitCode}`);
  throw failed(output === '' ? why : `${why}: ${output}`);
}

async function sendHttp(
  { url, ...what }: HttpRequest,
  via: HttpVia,
  runtime: DeliverRuntime,
  signal: AbortSignal | undefined,
  failed: Failed,
): Promise<void> {
  if (!/^https?:\/\//i.test(url) || !URL.canParse(url))
    throw failed('the secret does not contain an http(s) URL');
  // Slack and Discord have no such setting, since their servers have public certificates.
  const tls = 'tls' in via ? via.tls : undefined;
  const dispatcher =
    tls === undefined ? await runtime.httpDispatcher() : await runtime.dispatcher(new URL(url).origin, tls);
  await withDeadline(runtime.clock, TIMEOUT_MS, signal, async (inner) => {
    const response = await request(url, { dispatcher, ...what, signal: inner });
    const text = await readUpTo(response.body, MAX_RESPONSE_LENGTH);
    const { statusCode } = response;
    const refused = errorInResponse(text);
    if (refused !== null) throw failed(refused);
    const reply = text.trim() === '' ? '' : ` (${replyText(text.slice(0, QUOTED_LENGTH))})`;
    if (statusCode < 200 || statusCode >= 300) throw failed(`HTTP ${statusCode}${reply}`);
    if (!isReceipt(via.kind, statusCode, text))
      throw failed(
        `the response does not confirm the message; check the URL, and any proxy that asks for a login${reply}`,
      );
  });
}
