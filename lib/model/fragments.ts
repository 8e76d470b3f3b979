/**
 * Parts of messages that some views omit as redundant. The writer and the view share them, so they can be reworded
 * here.
 */

/** Follows an endpoint or a user. Omitted under a heading that names the cluster. */
export function clusterSuffix(cluster: string): string {
  return ` of cluster ${cluster}`;
}

/** Follows the result of a guest's checks. Omitted in tables that have a latency column. */
export function latencySuffix(ms: number): string {
  return `, slowest ${ms} ms`;
}

export function withoutLatency(text: string): string {
  return (text.match(/\d+/g) ?? []).reduce((rest, ms) => rest.replace(latencySuffix(Number(ms)), ''), text);
}
