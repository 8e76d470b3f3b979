import type { Step } from '../../util/advice.ts';
import { proxwarden } from '../steps/actions.ts';

/** The command that replaces a cluster's lost, rejected or expiring token. */
export function newTokenStep(cluster: string): Step {
  return proxwarden('init', [], { 'new-token': true, cluster });
}
