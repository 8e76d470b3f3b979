/**
 * Reads a scenario's inventory. A line such as `nodes: $plugs` names a standard block, so that the file shows only what
 * is particular to its scenario. Blocks are replaced as text, because messages contain line numbers.
 */

const indented = (lines: readonly string[]): string[] => lines.map((line) => line && `  ${line}`);

function api(nodes: number): string[] {
  const endpoints = Array.from({ length: nodes }, (_, n) => `  - https://10.0.0.1${n + 1}:8006`);
  return ['endpoints:', ...endpoints, 'token: env:PROXWARDEN_TOKEN'];
}

function plug(node: string, { on = false } = {}): string[] {
  const url = `http://10.0.0.8/plug/${node}/relay`;
  return [
    'fence:',
    '  - http:',
    `      off: { url: '${url}?turn=off' }`,
    ...(on ? [`      on: { url: '${url}?turn=on' }`] : []),
    `      status: { url: '${url}', field: ison, off: false }`,
  ];
}

const WEB = ['vmid: 101', 'nodes: [pve2, pve3]', "checks: [http: 'http://10.0.0.101/']"];
const DB = ['vmid: 102', 'nodes: [pve1, pve3]', "checks: [tcp: '10.0.0.102:5432']"];

/** The lines of each block, given the key that it stands under. */
export const BLOCKS: Readonly<Record<string, (key: string) => string[]>> = {
  'three-nodes': () => api(3),
  'two-nodes': () => api(2),
  plugs: () => ['pve1', 'pve2', 'pve3'].flatMap((node) => [`${node}:`, ...indented(plug(node))]),
  plug: (node) => plug(node),
  'plug-with-on': (node) => plug(node, { on: true }),
  'plug-with-on-or-manual': (node) => [...plug(node, { on: true }), '  - manual'],
  automatic: () => ['backup: { storage: nas }', 'failover: { auto: true, restoreStorage: local }'],
  'web-and-db': () => ['web:', ...indented(WEB), '', 'db:', ...indented(DB)],
  web: () => WEB,
  db: () => DB,
};

export function withBlocks(text: string): string {
  return text.replaceAll(/^( *)([\w-]+): \$([\w-]+)$/gm, (_, indent: string, key: string, block: string) => {
    const lines = BLOCKS[block]?.(key);
    if (lines === undefined) throw new Error(`there is no block $${block}`);
    return [`${key}:`, ...indented(lines)].map((line) => line && indent + line).join('\n');
  });
}
