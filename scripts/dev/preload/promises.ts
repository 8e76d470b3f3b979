/**
 * Disables an expensive part of Node's test runner: recording which test created each promise, which takes a fifth of
 * the CPU time. That only serves to attribute a stray error to a test, and the file fails either way. Tracking of the
 * tests themselves must stay: without it the tests of a `describe` have no parent, and a file whose `after` has to
 * close something never exits.
 */

import asyncHooks, { type HookCallbacks } from 'node:async_hooks';

const { createHook } = asyncHooks;
asyncHooks.createHook = (callbacks) => {
  if (new Error().stack?.includes('node:internal/test_runner') !== true) return createHook(callbacks);
  const withoutPromises: HookCallbacks & { trackPromises: boolean } = {
    // Node.js 20 ignores this option, and still calls `init` for each promise.
    trackPromises: false,
    init: (id, type, trigger, resource) => {
      if (type !== 'PROMISE') callbacks.init?.(id, type, trigger, resource);
    },
  };
  return createHook(withoutPromises);
};
