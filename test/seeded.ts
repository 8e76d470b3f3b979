/** fast-check with a fixed seed, so that a test that passes once passes always. FC_SEED=7 tries other cases. */

import * as fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env['FC_SEED'] ?? '20261224') });

export { fc };
