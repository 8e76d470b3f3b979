/** zx's `$` for these scripts, in any POSIX sh. By default zx requires bash, and uses bash-only quoting. */

import { $ as zx } from 'zx/core';
import { shellQuote } from '../../lib/system/sh.ts';
import { refuseIfMain } from '../run-if-main.ts';

export const $ = zx({ shell: 'sh', prefix: '', quote: shellQuote });

refuseIfMain(import.meta.url);
