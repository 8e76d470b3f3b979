import { fieldsOf } from './json.ts';

/** Converts a line of events.ndjson that has the cause of an outage only in its sentence. */
export function withCause(stored: unknown): unknown {
  const event = fieldsOf(stored);
  const [start, text] = [`${String(event['container'])} is down: `, String(event['text'])];
  const isOutage = event['kind'] === 'availability' && text.startsWith(start);
  return isOutage ? { cause: text.slice(start.length), ...event } : stored;
}
