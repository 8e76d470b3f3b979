/** The host of a URL as sockets, configs and people have it: an IPv6 address without its brackets. */
export function hostIn(url: string | URL): string {
  return new URL(url).hostname.replace(/^\[|\]$/g, '');
}
