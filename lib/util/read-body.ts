/** Reads the body of an HTTP response within a size limit. */

/** All responses of Proxmox VE and of a forge are much smaller. */
export const MAX_RESPONSE_MIB = 10;

/** Null: it exceeds the limit. */
export async function readBody(body: AsyncIterable<unknown>): Promise<string | null> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  // Leaving the loop early destroys the stream, and with it the connection.
  for await (const chunk of body) {
    if (!(chunk instanceof Uint8Array)) continue;
    size += chunk.length;
    if (size > MAX_RESPONSE_MIB * 1024 ** 2) return null;
    chunks.push(Buffer.from(chunk));
  }
  return Buffer.concat(chunks).toString('utf8');
}
