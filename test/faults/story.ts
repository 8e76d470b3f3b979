/** A story in which a process is killed: a command in a world, after some earlier steps. */

export interface Story {
  readonly name: string;
  /** The scenario that provides the world, the inventory and the hooks. */
  readonly folder: string;
  readonly before: readonly string[];
  /** The step in which the process is killed. */
  readonly cut: string;
  /** An interrupted command is not resumed, so the story may end as if it had never run. */
  readonly maybe?: boolean;
  /** An operator's steps before the next runs, whether the process was killed or not. */
  readonly afterwards?: readonly string[];
  readonly inventory?: (yaml: string) => string;
  /** Events that may happen between the kill and the next run. Each is tested separately. */
  readonly meanwhile?: readonly (readonly string[])[];
}

/**
 * Shortens the inventory, since each story is played a thousand times: one failed check is enough, one endpoint, one canary,
 * and no second container to watch.
 */
export function lean(yaml: string): string {
  return yaml
    .replace('defaults:', 'defaults:\n  failureThreshold: 1')
    .replace(/ {4}- https:..10\.0\.0\.1[13]:8006\n/g, '')
    .replace(/\n {2}db:\n( {4}.*\n)+/, '\n')
    .replace('[tcp:10.0.0.1:53, tcp:10.0.0.9:8007]', '[tcp:10.0.0.1:53]');
}

/** Steps after which the next run finds a failed node. */
export const DEAD: readonly string[] = ['cron', 'wait 20s', 'kill pve1'];
