// Bundles only the parts of undici that ProxWarden uses. Loading all of it takes longer than starting Node itself.
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';

/** Replaces the HTTP/2 client, which loads Node's http2 module and all of fetch. */
const NO_HTTP2 = `module.exports = () => { throw new Error('bug: HTTP/2 is not bundled'); };\n`;

/**
 * V8 recompiles WebAssembly with full optimization once it has run for a moment. For the HTTP parser, that took a fifth
 * of a quiet run's CPU time, and made no run faster. Setting a flag makes V8 reject the code cache of anything loaded
 * later, so it is set when undici loads the parser: at the first connection, when almost everything is loaded.
 */
const COMPILE_ONCE = `require('node:v8').setFlagsFromString('--wasm-tiering-budget=2000000000');\n`;

/** @type {import('esbuild').Plugin} */
export const undici = {
  name: 'undici',
  setup(bundler) {
    bundler.onResolve({ filter: /^undici$/ }, () => ({ path: resolve('scripts/dev/undici/index.ts') }));
    bundler.onLoad({ filter: /undici\/lib\/dispatcher\/client-h2\.js$/ }, () => ({ contents: NO_HTTP2 }));
    bundler.onLoad({ filter: /undici\/lib\/llhttp\/llhttp_simd-wasm\.js$/ }, ({ path }) => ({
      contents: COMPILE_ONCE + readFileSync(path, 'utf8'),
    }));
  },
};
