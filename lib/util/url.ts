/** The host of a URL as sockets and configs expect it: an IPv6 address has no brackets. */
export function hostIn(url: string | URL): string {
  return (url instanceof URL ? url : new URL(url)).hostname.replace(/^\[|\]$/g, '');
}

/** Removes the user, password and query from the URLs in a text. A pasted password may contain `/` and `@`. */
export function withoutCredentials(text: string): string {
  return text
    .replaceAll(/(?<=:\/\/)(?<!ssh:\/\/)\S*@|(?<=ssh:\/\/[^\s:@]*):\S*(?=@)/g, '')
    .replaceAll(/(:\/\/[^\s?#]*)[?#][^\s']*/g, '$1');
}

/** The password, token and query values in a URL. A long user name counts as a token. */
export function credentialsIn(url: string): string[] {
  const [, user = '', password = ''] = /:\/\/([^:/]*)(?::(.*))?@/.exec(url) ?? [];
  const query = [...url.matchAll(/[?&#][^=&]*=([^&]+)/g)].map(([, value = '']) => value);
  return [user.length >= 16 && !url.startsWith('ssh:') ? user : '', password, ...query].filter(
    (part) => part !== '',
  );
}

/** The endpoint of the Proxmox VE API at a node's IP address. */
export function apiUrlAt(ip: string): string {
  return `https://${ip.includes(':') ? `[${ip}]` : ip}:8006`;
}
