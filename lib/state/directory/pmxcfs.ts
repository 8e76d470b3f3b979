export { CLUSTER_FS, isOnClusterFs } from '../../util/cluster-files.ts';

export const NO_QUORUM_HINT = 'use a node that has quorum, or run `proxwarden status` for the next step';
