/** Edits a guest's NICs in their config form (`net0` and so on), to disconnect or connect a copy. Pure. */

export type Nets = Readonly<Record<string, string>>;

/** Sets the link of each NIC down, so that no frame leaves the copy. */
export function withLinksDown(nets: Nets): Record<string, string> {
  return mapNetOptions(nets, (parts) => [
    ...parts.filter((part) => !part.startsWith('link_down=')),
    'link_down=1',
  ]);
}

/** Removes the MAC addresses, so that Proxmox VE generates new ones. */
export function withoutMacs(nets: Nets): Record<string, string> {
  return mapNetOptions(nets, (parts) =>
    parts
      .filter((part) => !/^(?:hwaddr|macaddr)=/.test(part))
      // `virtio=BC:24:11:00:02:01`: a VM's NIC has its model as the key.
      .map((part) => part.replace(/=(?:[0-9a-f]{2}:){5}[0-9a-f]{2}$/i, '')),
  );
}

/** Connects NICs to other bridges. `bridges`: by the NIC's key. */
export function withBridges(nets: Nets, bridges: Readonly<Record<string, string>>): Record<string, string> {
  return mapNetOptions(nets, (parts, key) =>
    parts.map((part) =>
      part.startsWith('bridge=') && key in bridges ? `bridge=${bridges[key] ?? ''}` : part,
    ),
  );
}

export function bridgeOf(net: string): string | null {
  return /(?:^|,)bridge=([^,]+)/.exec(net)?.[1] ?? null;
}

/** The first NIC whose link is not down; null: all links are down. */
export function firstConnectedNet(nets: Nets): string | null {
  return Object.entries(nets).find(([, value]) => !value.split(',').includes('link_down=1'))?.[0] ?? null;
}

function mapNetOptions(nets: Nets, by: (parts: string[], key: string) => string[]): Record<string, string> {
  return Object.fromEntries(
    Object.entries(nets).map(([key, value]) => [key, by(value.split(','), key).join(',')]),
  );
}

/** Whether an identifier is the SMBIOS UUID that stands in for the MAC addresses of a VM without NICs. */
export function isSmbiosUuid(identifier: string): boolean {
  return /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i.test(identifier);
}
