import * as z from 'zod';

/**
 * Absent: a container. The schema is separate from the table of both kinds (cluster/guest-kind.ts), which all runs use: few of them
 * check anything with the schema.
 */
export const GuestKind = z.enum(['lxc', 'qemu']);
export type GuestKind = z.infer<typeof GuestKind>;
