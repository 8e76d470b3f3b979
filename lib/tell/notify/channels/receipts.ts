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
      // Mattermost responds like Slack, and Rocket.Chat with `success`.
      return text.trim() === 'ok' || fits(Ok.or(z.looseObject({ success: z.literal(true) })));
    case 'webhook':
      return true;
  }
}
