/** The inventory of the example's world. */

import {
  backupStorage,
  examplePorts,
  otherNode,
  placeOf,
  sshPort,
  type ExampleName,
  type ExamplePorts,
} from './example.ts';
import {
  topologyFlags,
  describeTopology,
  isPair,
  nodeNames,
  DEFAULT_TOPOLOGY,
  type Topology,
} from './topology.ts';

const HOST = '127.0.0.1';
/** In the order of the inventory file. */
const NAMES = ['dns', 'db', 'web', 'wiki'] as const;
type ContainerName = (typeof NAMES)[number];

const MUTUAL_PAIR = `
# Both nodes run ProxWarden with these files, and each fails the other's guests over once you confirm its failure.
pair: { nodes: [pve1, pve2], mutual: true }
`;
const STARTS_AT_BOOT = `
    failover: { autostart: pve, returnRisk: accepted } # keeps onboot=1, and may briefly run twice`;

/**
 * Returns the YAML for a cluster with the given topology, or for one of its stand-alone nodes. The committed
 * inventory/example/home.yaml is the result for the default topology and port base 18000.
 */
export function exampleInventory(
  portBase: number,
  shape: Topology = DEFAULT_TOPOLOGY,
  alone?: string,
): string {
  const ports = examplePorts(portBase, shape);
  const nodes = Object.entries(ports.api).filter(([name]) => alone === undefined || name === alone);
  const isMutual = shape.mutual === true;
  const backups = shape.pbs ? 'backup server' : 'NAS';
  const plug = (node: string): string => `http://${HOST}:${ports.plugs}/plug/${node}/relay`;
  return `# yaml-language-server: $schema=../schema.json
#
# The inventory of the simulated ${alone === undefined ? 'cluster' : `node ${alone}`}: ${describeTopology(shape)}, four containers, a virtual machine, one ${backups} ${isMutual ? 'on each node' : 'for the backups'}.
# Start ${alone === undefined ? 'the cluster' : 'all nodes'} with \`proxwarden lab up${topologyFlags(shape)}\`, then pass this directory to \`--inventory\`.
# A production inventory looks the same, with your own addresses. Keep it in git and review changes in pull requests.

# One file describes one cluster or stand-alone node.
cluster: ${alone ?? 'home'}

# Access to the Proxmox VE API. List all nodes: if one does not respond, the next one is used.
api:
  endpoints:
${nodes.map(([, port]) => `    - https://${HOST}:${port}`).join('\n')}
  # A reference to the API token, never the token itself: env:NAME or file:PATH (one line, USER@REALM!NAME=SECRET).
  token: file:.lab/token
  # The CA that signed the nodes' certificates. Alternative: { fingerprint: "AB:CD:…" }.
  tls: { ca: .lab/ca.pem }
${alone === undefined && isPair(shape) ? rootShell(portBase) : ''}${isMutual && alone === 'pve1' ? MUTUAL_PAIR : ''}
# Canaries test the ProxWarden host's own network. Use devices that always respond, such as a gateway or a NAS.
# If fewer than half of them respond, ProxWarden assumes a local network problem and takes no action.
canaries:
  - tcp:${HOST}:${ports.nas} # the ${isMutual ? 'switch' : backups}
  - tcp:${HOST}:${ports.plugs} # the smart plugs

# Fencing powers a node off before its guests start elsewhere. Here each node has a smart plug.
# \`off\` switches the plug, and \`status\` verifies it: the node is off when the response's \`ison\` field is false.
nodes:
${nodes
  .map(
    ([node], index) => `  ${node}:
    fence:
      - http:
          off: { url: '${plug(node)}?turn=off' }
          on: { url: '${plug(node)}?turn=on' }
          status: { url: '${plug(node)}', field: ison, off: false }
      - manual${index === 0 ? ` # or confirm that the node is off in \`proxwarden failover --node ${node}\`` : ''}`,
  )
  .join('\n')}

# Settings that every guest inherits and can override.
defaults:
  interval: 10s # how often \`check-and-failover\` polls; \`init\` uses the same value
  failureThreshold: 3 # consecutive failed polls before ProxWarden acts
  recoveryThreshold: 2 # consecutive successful polls before a guest counts as recovered
  serviceGrace: 0s # time for a failed service to recover on its own; typically 2m
  nodeGrace: 0s # time for an unresponsive node to recover; typically 2m
  backup:
    storage: ${backupSetting(shape, alone)}
    maxAge: 24h # maximum data loss (RPO) without your confirmation
    beforeFailover: when-source-alive # if the node is online, create a fresh backup and restore that
  failover:
    auto: true # false: only alert, and you confirm each failover
    proof: stopped # start a copy only if the original is proven stopped or its node is fenced
    cooldown: 10s # minimum time between failovers of one guest; typically 1h
    maxPerDay: 50 # automatic failovers per guest and day; typically 2
    restoreStorage: local # storage for the copy's disks${
      alone === undefined
        ? ''
        : `
    autostart: proxwarden # the only way to keep an original stopped when a stand-alone node recovers`
    }

# Limits on automatic failovers; typically 6 per hour.
limits: { failoversPerRun: 3, failoversPerHour: 30 }

guests:${containers(ports, shape, alone)}${virtualMachine(ports, shape, alone)}`;
}

/** The other node's job backs up a copy, so its storage is read too. */
function backupSetting(shape: Topology, alone: string | undefined): string {
  if (alone === undefined) return backupStorage(shape, alone);
  if (shape.mutual === true)
    return `[${backupStorage(shape, otherNode(alone))}, ${backupStorage(shape, alone)}] # the other node's first`;
  const nodes = [alone, ...nodeNames(shape).filter((node) => node !== alone)];
  return `[${nodes.map((node) => backupStorage(shape, node)).join(', ')}] # one per node, because Proxmox VE prunes by vmid`;
}

/** The virtual machine's part of the inventory. */
function virtualMachine(ports: ExamplePorts, shape: Topology, alone: string | undefined): string {
  if (alone !== undefined && placeOf('homeassistant', shape).home !== alone) return '';
  return `
  # Home Assistant in a VM. A VM takes the same settings as a container.
  homeassistant:
    vmid: 105
    priority: 4
    nodes: [${targetsOf('homeassistant', shape, alone)}]
    checks:
      - http: http://${HOST}:${ports.homeassistant}/
`;
}

function targetsOf(name: ExampleName, shape: Topology, alone: string | undefined): string {
  const place = placeOf(name, shape);
  // In a two-node cluster, the home node is the only remaining target after a failover.
  const isLeft = (alone === undefined || shape.mutual === true) && nodeNames(shape).length === 2;
  return [...place.targets, ...(isLeft ? [place.home] : [])]
    .map((node) => (alone === undefined ? node : `${node}/${node}`))
    .join(', ');
}

function rootShell(portBase: number): string {
  return `
# Two nodes without a QDevice: once one is fenced, ProxWarden runs \`pvecm expected 1\` on the other, as root over SSH.
# The lab provides its own ssh command, and \`proxwarden lab up\` shows how to add it to your PATH.
shell: { ssh: { port: ${sshPort(portBase)} } }
lowerVotes: after-fence
`;
}

/** The containers' part of the inventory, with the nodes that each may move to. */
function containers(ports: ExamplePorts, shape: Topology, alone: string | undefined): string {
  const targets = (name: ContainerName): string => targetsOf(name, shape, alone);
  const entries: Readonly<Record<ContainerName, string>> = {
    dns: `  # The name server. It goes first when several guests fail over.
  dns:
    vmid: 101
    priority: 1
    nodes: [${targets('dns')}] # target nodes, in order of preference
    checks: # all of them must pass
      - tcp: ${HOST}:${ports.dns}
      - dns: { server: '${HOST}:${ports.dns}', name: example.org, type: A }${shape.mutual === true ? STARTS_AT_BOOT : ''}
    hooks:
      after: [hooks/log-failover.sh] # runs after the failover, and appends a line to .lab/hooks.log
`,
    db: `  # The database. The check only opens a connection, with a longer timeout and more attempts.
  db:
    vmid: ${placeOf('db', shape).vmid}
    priority: 2
    nodes: [${targets('db')}]
    checks:
      - tcp: ${HOST}:${ports.db}
        timeout: 5s
        attempts: 3
`,
    web: `  # A website. The check tests the status code and the content.
  web:
    vmid: 102
    priority: 3
    nodes: [${targets('web')}]
    checks:
      - http: { url: 'http://${HOST}:${ports.web}/', status: 200-399, body: web }
`,
    wiki: `  # Monitored only: ProxWarden reports its health but never changes it. Use this mode to get started.
  wiki:
    vmid: ${placeOf('wiki', shape).vmid}
    mode: observe # the default is protect; off ignores the guest
    nodes: [${targets('wiki')}]
    checks:
      - http: http://${HOST}:${ports.wiki}/
`,
  };
  const here = NAMES.filter((name) => alone === undefined || placeOf(name, shape).home === alone);
  return here.length === 0 ? ' {}\n' : `\n${here.map((name) => entries[name]).join('\n')}`;
}
