/** The host of a URL as sockets and configs expect it: an IPv6 address has no brackets. */
export function hostIn(url: string | URL): string {
  return new URL(url).hostname.replace(/^\[|\]$/g, '');
}
