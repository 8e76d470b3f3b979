/** The flags of processes that run the same code many times while all cores are busy. They trade memory for CPU time. */

import { refuseIfMain } from '../run-if-main.ts';

export const V8_FLAGS = [
  '--min-semi-space-size=64',
  '--max-semi-space-size=64',
  '--initial-old-space-size=768',
  '--heap-growing-percent=50',
  '--no-incremental-marking',
  '--single-threaded-gc',
  '--no-flush-bytecode',
  '--no-lazy-feedback-allocation',
  // Otherwise every 64 MB of buffers cause a full collection. Only this release is known to have the flag.
  ...(process.versions.node.startsWith('24.') ? ['--external-memory-accounted-in-global-limit'] : []),
];

refuseIfMain(import.meta.url);
