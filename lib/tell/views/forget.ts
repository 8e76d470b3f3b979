/** Describes the effects of `forget` on a guest that has left the inventory. Pure. */
import type { ForgottenGuest } from '../../act/run/forget.ts';

export function forgottenText({ container, current, superseded }: ForgottenGuest, dryRun: boolean): string {
  return [
    `${container} ${dryRun ? 'would be' : 'is'} forgotten${current === null ? '' : `; ${current} is left as it is`}`,
    ...superseded.map(({ copy, kept }) => `  ${copy} is kept down no more: ${kept}`),
  ].join('\n');
}
