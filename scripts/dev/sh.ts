/** zx' `$` for the scripts here, in any POSIX sh. By default it needs bash, and quotes for it alone. */
import { $ as zx } from 'zx/core';
import { shellQuote } from '../../lib/system/sh.ts';

export const $ = zx({ shell: 'sh', prefix: '', quote: shellQuote });
