/** What the parts of a node's replacement share. */

import type { Session } from '../../../../../cli/session.ts';
import type { Assessment } from '../../../../../decide/decision-input.ts';
import type { Succession } from '../../../../../decide/nodes/replaced.ts';
import type { ClusterView, Observation } from '../../../../../model/cluster/observation.ts';
import type { Cluster } from '../../../../../model/inventory/inventory.ts';
import type { PveApi } from '../../../../../pve/api.ts';
import type { InitContext } from '../types.ts';

/** A cluster with quorum, as it was just read. */
export interface Survey {
  readonly context: InitContext;
  readonly session: Session;
  readonly cluster: Cluster;
  readonly api: PveApi;
  readonly observation: Observation;
  readonly view: ClusterView;
  readonly guests: readonly Assessment[];
  readonly succession: Succession | null;
  /** Collects what could not be read. */
  readonly unread: string[];
}
