/** Describes the effects of `forget` on a guest that has left the inventory. Pure. */

import type { ForgottenGuest } from '../../act/run/forget.ts';
import { copyKeyName } from '../formats/copy-key.ts';

export function forgottenText(guest: ForgottenGuest, dryRun: boolean): string {
  const { container, current, superseded } = guest;
  const name = (key: string): string => copyKeyName(key, guest) ?? key;
  const noLonger = dryRun ? 'would no longer be' : 'is no longer';
  return [
    `${container} ${noLonger} tracked${current === null ? '' : `; ${name(current)} is left untouched`}`,
    ...superseded.map(({ copy, kept }) => `  ${name(copy)} ${noLonger} kept stopped by ProxWarden: ${kept}`),
  ].join('\n');
}
