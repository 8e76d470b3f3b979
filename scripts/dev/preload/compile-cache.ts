/**
 * Lets the processes of one test run share compiled code, so that each command and each worker starts sooner. Node.js 20
 * has no such cache.
 */

import Module from 'node:module';
import { join } from 'node:path';

const enable: unknown = Reflect.get(Module, 'enableCompileCache');
// Beside the bundled preload, in the directory that test.ts removes.
if (typeof enable === 'function') Reflect.apply(enable, Module, [join(__dirname, 'compiled')]);
