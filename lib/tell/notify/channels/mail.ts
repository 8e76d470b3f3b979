/** Sends e-mail by SMTP. nodemailer is only loaded when there is a mail to send. */

import { once } from 'node:events';
import { connect } from 'node:net';
import { Readable } from 'node:stream';
import type { NodemailerError } from 'nodemailer/lib/errors';
import type { SMTPEnvelope } from 'nodemailer/lib/smtp-connection';
import type { NotifyChannel } from '../../../model/inventory/notify.ts';
import type { MailRequest, Runtime } from '../../../model/runtime.ts';
import { certificateOptions, fingerprintMismatch } from '../../../system/certificate.ts';
import { addressOptions, lookupWith } from '../../../system/lookup.ts';
import { isLoopback } from '../../../util/address.ts';
import { systemClock, withDeadline } from '../../../util/clock.ts';
import { listed } from '../../../util/text.ts';
import { formatStamp, HOUR_MS } from '../../../util/units.ts';
import type { Message } from '../facts/message.ts';

type Email = Extract<NotifyChannel, { readonly kind: 'email' }>;

/**
 * How long a server may take to accept a mail whose text it has. It may scan the mail first, and delivers it even if
 * the client has left, so each retry would be another copy (RFC 1047). The whole session must end within the
 * outbox's claim of a minute, after which another process would send the mail too.
 */
const MAIL_ACCEPT_MS = 45_000;

/** The mail has reached only the `accepted` recipients, which may be none. */
export class RecipientsRefusedError extends Error {
  readonly accepted: readonly string[];
  constructor(refusals: readonly NodemailerError[], accepted: readonly string[]) {
    super(
      `the server refused ${listed(refusals.map(({ recipient, response }) => `${recipient} (${response})`))}`,
    );
    this.accepted = accepted;
  }
}

/** The mail for a message. Pure; `password`: already read, null without a login. */
export function mailOf(via: Email, message: Message, password: string | null): MailRequest {
  const { title, text, urgency, at, url } = message;
  return {
    server: { ...via.server, certificate: via.tls },
    login: via.user === undefined || password === null ? null : { user: via.user, password },
    from: via.from,
    to: via.to,
    subject: `[ProxWarden] ${title}`,
    text: `${text === '' ? title : text}\n\n${url === undefined ? '' : `${url}\n`}${formatStamp(at)}\n`,
    urgent: urgency === 'urgent',
  };
}

/** Sends a mail through the runtime, with the deadlines on its clock. */
export function submitMail(
  request: MailRequest,
  limitMs: number,
  runtime: Pick<Runtime, 'clock' | 'mail'>,
  signal: AbortSignal | undefined,
): Promise<void> {
  return withDeadline(runtime.clock, limitMs, signal, (inner, restart) =>
    runtime.mail(request, limitMs, inner, () => restart(MAIL_ACCEPT_MS)),
  );
}

/**
 * Submits a mail, and rejects with the server's response if it is refused for any recipient. Never sends a password
 * over an unencrypted connection, or anything to a server whose certificate fails verification.
 */
export async function sendMail(
  request: MailRequest,
  limitMs: number,
  signal?: AbortSignal,
  onSent?: () => void,
): Promise<void> {
  const { createTransport } = await import('nodemailer');
  const { server, login, urgent, saved, ...mail } = request;
  const composer = createTransport({ streamTransport: true, buffer: true, newline: 'windows' });
  const { message, envelope } = await composer.sendMail({
    ...mail,
    to: [...mail.to],
    priority: urgent ? 'high' : 'normal',
    headers: { 'Auto-Submitted': 'auto-generated' },
    // No part of a message may come from a file or a URL.
    disableFileAccess: true,
    disableUrlAccess: true,
  });
  await withDeadline(systemClock, limitMs, signal, (inner, restart) => {
    // The connection reads this stream only when the server has asked for the text.
    const text = Readable.from(message).once('end', () => {
      restart(MAIL_ACCEPT_MS);
      onSent?.();
    });
    return sendSmtp({ message: text, envelope }, { server, login, saved }, inner);
  });
}

/** Runs the SMTP session. nodemailer's own transport would log in before the certificate can be checked. */
async function sendSmtp(
  { message, envelope }: { readonly message: Readable; readonly envelope: SMTPEnvelope },
  { server, login, saved }: Pick<MailRequest, 'server' | 'login' | 'saved'>,
  signal: AbortSignal,
): Promise<void> {
  const { default: SMTPConnection } = await import('nodemailer/lib/smtp-connection');
  const tls = server.certificate ?? { kind: 'system' };
  const options = certificateOptions(tls);
  signal.throwIfAborted();
  const lookup = lookupWith(server.plaintext || tls.kind === 'insecure' ? undefined : saved);
  const socket = connect({ host: server.host, port: server.port, ...addressOptions(lookup) });
  const abort = (): void => void socket.destroy();
  signal.addEventListener('abort', abort, { once: true });
  try {
    await once(socket, 'connect', { signal });
    const smtp = new SMTPConnection({
      connection: socket,
      host: server.host,
      port: server.port,
      secure: server.tls,
      requireTLS: !server.tls && !server.plaintext,
      // Debian's Postfix offers TLS with a self-signed certificate. Loopback traffic cannot be intercepted.
      ignoreTLS: server.plaintext && isLoopback(socket.remoteAddress ?? ''),
      tls: options,
      // The session ends at our own deadline, which allows for a process that was too busy to read the response.
      connectionTimeout: HOUR_MS,
      greetingTimeout: HOUR_MS,
      socketTimeout: HOUR_MS,
    });
    await new Promise<void>((resolve, reject) => {
      const next =
        (then: () => void) =>
        (error?: Error | null): void =>
          error == null ? then() : reject(error);
      const send = (): void =>
        smtp.send(envelope, message, (error, info) => {
          const refusals = (error ?? info)?.rejectedErrors ?? [];
          if (refusals.length > 0) reject(new RecipientsRefusedError(refusals, info?.accepted ?? []));
          else next(resolve)(error);
        });
      smtp.once('error', reject);
      smtp.once('end', () => reject(new Error('the mail server closed the connection')));
      smtp.connect(
        next(() => {
          const mismatch = fingerprintMismatch(smtp._socket, tls);
          if (mismatch !== null) reject(new Error(mismatch));
          else if (login === null || !smtp.allowsAuth) send();
          else smtp.login({ credentials: { user: login.user, pass: login.password } }, next(send));
        }),
      );
    }).finally(() => smtp.close());
  } finally {
    signal.removeEventListener('abort', abort);
    socket.destroy();
  }
}
