/** fast-check with a fixed seed, so that a test that passes once passes always. SEED=7 tries other cases. */

import * as fc from 'fast-check';
import { SEED } from './support/switches.ts';

fc.configureGlobal({ seed: Number(SEED ?? '20261224') });

export { fc };
