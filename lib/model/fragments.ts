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

/** The result of a guest's checks. */
export function passedChecks(passed: number, all: number): string {
  return `${passed} of ${all} checks pass`;
}

/** The result for a guest that an operation has verified. */
export const VERIFIED_TEXT = 'passes its checks';

/** Removes from a list of remarks that all checks pass, which the health shows. */
export function withoutPassedChecks(remarks: string): string {
  return remarks
    .split('; ')
    .filter((remark) => {
      const count = Number.parseInt(remark, 10);
      return remark !== passedChecks(count, count) && remark !== VERIFIED_TEXT;
    })
    .join('; ');
}

export function withoutLatency(text: string): string {
  return (text.match(/\d+/g) ?? []).reduce((rest, ms) => rest.replace(latencySuffix(Number(ms)), ''), text);
}
