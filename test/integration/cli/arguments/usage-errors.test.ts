/** Tests how an unknown flag is reported. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toUsageError, UnknownFlagError } from '../../../../lib/cli/arguments/usage-errors.ts';

test('an unknown flag with a dash is named once, although yargs also reports it in camel case', () => {
  const error = toUsageError('Unknown arguments: dry-run, dryRun', ['uninstall', '--dry-run'], {
    usage: 'uninstall',
    takesPassword: true,
  });
  assert.ok(error instanceof UnknownFlagError);
  assert.equal(error.message, 'unknown argument or flag: --dry-run');
});
