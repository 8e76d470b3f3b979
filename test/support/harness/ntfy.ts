/** An ntfy server and a phone. test/programs/ntfy.test.ts runs the same protocol against the real ones. */

import assert from 'node:assert/strict';
import * as z from 'zod';
import type { LabResponse } from '../../../lib/lab/types.ts';

export const NTFY_HOST = '10.0.0.7';
export const NTFY_TOPIC = 'pw-5f1c9a7e3b8d40269c7e1a3f5b9d8042';

const Published = z.object({
  title: z.string(),
  message: z.string(),
  priority: z.number().optional(),
  actions: z
    .array(
      z.strictObject({
        action: z.literal('http'),
        label: z.string(),
        url: z.string(),
        method: z.literal('POST'),
        body: z.string(),
        clear: z.boolean(),
      }),
    )
    .max(3)
    .default([]),
});
export type Published = z.infer<typeof Published>;

export class SimulatedNtfy {
  /** What the phone has received, oldest first. */
  readonly received: Published[] = [];
  /** The replies that a poll has returned. */
  readonly polled = new Set<string>();
  polls = 0;
  streams = 0;
  /** False: a proxy buffers the streams, so that nothing arrives. */
  isStreaming = true;
  /** The status of every response. */
  status = 200;
  onReceived: (message: Published) => void = () => undefined;
  readonly #replies = new Map<string, string[]>();
  readonly #listeners: { readonly topic: string; readonly wake: () => void }[] = [];

  /** `path` starts at the server's root. The lab sends whole responses, so a stream ends with the next reply. */
  async handle(path: string, body: string): Promise<LabResponse> {
    const topic = /^\/(.*)\/json\?since=/.exec(path)?.[1];
    if (topic !== undefined) {
      this.streams += 1;
      const hasNews = this.#replies.get(topic)?.some((reply) => !this.polled.has(reply)) === true;
      if (this.status === 200 && !(hasNews && this.isStreaming))
        await new Promise<void>((wake) => void this.#listeners.push({ topic, wake }));
    }
    return this.#respond(path, body);
  }

  #respond(path: string, body: string): LabResponse {
    const { pathname, searchParams } = new URL(path, 'http://ntfy');
    const [, topic = '', json] = pathname.split('/');
    if (searchParams.has('poll')) this.polls += 1;
    const respond = (text: string): LabResponse => ({
      status: this.status,
      statusText: '',
      headers: {},
      body: text,
    });
    if (this.status !== 200) return respond('{}');
    const replies = this.#replies.get(topic) ?? [];
    if (json === 'json') {
      const first = Number(/^m(\d+)$/.exec(searchParams.get('since') ?? '')?.[1] ?? -1) + 1;
      for (const reply of replies.slice(first)) this.polled.add(reply);
      const lines = replies.map(
        (message, n) => `${JSON.stringify({ id: `m${n}`, event: 'message', topic, message })}\n`,
      );
      return respond(lines.slice(first).join(''));
    }
    if (topic === '') {
      const message = Published.parse(JSON.parse(body));
      this.received.push(message);
      this.onReceived(message);
    } else this.#replies.set(topic, [...replies, body]);
    for (const listener of this.#listeners) if (listener.topic === topic && this.isStreaming) listener.wake();
    return respond('{"id":"a1b2c3d4e5f6","event":"message"}');
  }

  /** The newest button with such a label. */
  button(label: RegExp): Published['actions'][number] | undefined {
    return this.received.flatMap(({ actions }) => actions).findLast((action) => label.test(action.label));
  }

  /** Posts what that button posts, or other `text` to the same address. Returns what was posted. */
  press(label: RegExp, text?: string): string {
    const button = this.button(label);
    assert.ok(button !== undefined, `no button matches ${String(label)}`);
    this.#respond(`/${button.url.split('/').at(-1) ?? ''}`, text ?? button.body);
    return text ?? button.body;
  }
}
