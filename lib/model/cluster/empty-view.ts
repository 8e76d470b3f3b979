/** The empty view, used when no quorate endpoint of the cluster responds. */

import type { ClusterView } from './observation.ts';

export const EMPTY_VIEW = {
  via: null,
  version: null,
  quorate: false,
  nodes: [],
  guests: [],
  storages: [],
  ha: [],
  haGroups: [],
  haRules: [],
  lrms: null,
  mayGuard: null,
  maySysModify: null,
  mayNameDisks: null,
  lineages: [],
  unread: [],
  details: [],
  fences: [],
} as const satisfies Partial<ClusterView>;
