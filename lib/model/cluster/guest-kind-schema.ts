import * as z from 'zod';

/**
 * Absent: a container. The schema is separate from cluster/guest-kind.ts, because every run loads that file and few
 * runs validate anything with the schema.
 */
export const GuestKind = z.enum(['lxc', 'qemu']);
export type GuestKind = z.infer<typeof GuestKind>;
