import { HOUR_MS } from '../util/units.ts';

/** How long a Proxmox task may take, unless the inventory sets another limit. */
export const TASK_LIMIT_MS = 4 * HOUR_MS;
