/**
 * Reads errors from services that answer 200 to everything: healthchecks.io says "OK (not found)" and "OK (rate limited)";
 * Uptime Kuma's, Slack's and Telegram's APIs say `{"ok":false}` with a reason.
 */
import * as z from 'zod';
import { plainText } from '../util/text.ts';

const Refusal = z.looseObject({
  ok: z.literal(false),
  msg: z.string().optional(),
  error: z.string().optional(),
  description: z.string().optional(),
});

/** Why the message did not arrive, by the text of an answer with a good status; null: it did, as far as is known. */
export function errorInResponse(text: string): string | null {
  const [, why] = /^\s*OK \(([^()]{1,100})\)\s*$/i.exec(text) ?? [];
  if (why === 'not found') return 'its address is unknown there ("OK (not found)"); copy it once more';
  if (why !== undefined) return `it answers "OK (${plainText(why)})"`;
  if (!/^\s*\{/.test(text)) return null;
  try {
    const body = Refusal.safeParse(JSON.parse(text)).data;
    if (body === undefined) return null;
    return `it answers "${plainText(body.msg ?? body.error ?? body.description ?? 'ok: false', 200)}"`;
  } catch {
    return null;
  }
}
