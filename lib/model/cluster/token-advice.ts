/** The command that replaces a cluster's lost, rejected or expiring token. */
export function newTokenCommand(cluster: string): string {
  return `proxwarden init --new-token --cluster ${cluster}`;
}
