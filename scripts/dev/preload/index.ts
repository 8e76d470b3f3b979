/**
 * Preloaded (NODE_OPTIONS) into every process of a test run, and into every command that the end-to-end tests start.
 * test.ts bundles it into one file.
 */

import './colours.ts';
import './compile-cache.ts';
import './promises.ts';
import './leaks.ts';
import './loopback.ts';
