/**
 * Exports undici for code that loads it only when it makes a request: `await import('./undici.ts')`. This detour is
 * needed since undici is CommonJS, and the bundle knows no names of a CommonJS package that is imported dynamically.
 */
export { request } from 'undici';
