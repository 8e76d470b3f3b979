/** zx's `$` for these scripts, in any POSIX sh. By default zx requires bash, and uses bash-only quoting. */

import { $ as zx } from 'zx/core';
import { shellQuote } from '../../lib/system/sh.ts';

export const $ = zx({ shell: 'sh', prefix: '', quote: shellQuote });
