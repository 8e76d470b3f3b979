/**
 * Recognizes the response with which a service confirms a message. A status alone proves nothing, because a proxy's
 * sign-in page has 200 too. Pure.
 */

import * as z from 'zod';
import { parseJson } from '../../../util/json.ts';
import type { HttpVia } from './http-requests.ts';

const NO_CONTENT = 204;
const Stored = z.looseObject({ id: z.union([z.string(), z.number()]) });
const Ok = z.looseObject({ ok: z.literal(true) });
const SuccessWord = z.string().regex(/^(?:ok|success)$/i);

/** Many services take Slack's format. They respond with a word of success, or with the stored message. */
const Accepted = z.union([
  Ok,
  Stored,
  // Rocket.Chat; Zulip; Google Chat.
  z.looseObject({ success: z.literal(true) }),
  z.looseObject({ result: SuccessWord }),
  z.looseObject({ name: z.string(), text: z.string() }),
  z.looseObject({ status: SuccessWord }),
]);
/** An error may have an `id` too. */
const Refused = z.union([
  z.looseObject({ ok: z.literal(false) }),
  z.looseObject({ success: z.literal(false) }),
  z.looseObject({ result: z.literal('error') }),
  z.looseObject({ status: z.literal('error') }),
  z.looseObject({ status_code: z.number().min(300) }),
  z.looseObject({ error: z.union([z.string().min(1), z.literal(true), z.looseObject({})]) }),
]);

/** For a response with a success status. */
export function isReceipt(kind: HttpVia['kind'], status: number, text: string): boolean {
  const fits = (schema: z.ZodType): boolean => schema.safeParse(parseJson(text)).success;
  switch (kind) {
    case 'ntfy':
    case 'gotify':
      return fits(Stored);
    case 'telegram':
      return fits(Ok);
    case 'discord':
      // It returns the message only for a URL with `wait=true`.
      return status === NO_CONTENT || fits(Stored);
    case 'slack':
      return status === NO_CONTENT || /^"?ok"?$/i.test(text.trim()) || (fits(Accepted) && !fits(Refused));
    case 'webhook':
      return true;
  }
}
