/** The host that a notification target needs. */

import { hostIn } from '../../util/url.ts';
import type { NotifyChannel } from './notify.ts';

/** Stands for the targets of Proxmox VE, which are assumed to need the name server and the gateway. */
export const ANY_INTERNET_HOST = 'internet.invalid';

/** Null: the host is not known. */
export function hostOfChannel(via: NotifyChannel): string | null {
  switch (via.kind) {
    case 'email':
      return via.server.host;
    case 'gotify':
    case 'telegram':
      return hostIn(via.url);
    case 'ntfy':
    case 'webhook':
      return via.url.kind === 'url' ? hostIn(via.url.url) : null;
    case 'slack':
      return 'slack.com';
    case 'discord':
      return 'discord.com';
    case 'proxmox':
      return ANY_INTERNET_HOST;
    case 'exec':
      return null;
  }
}
