/** The inventory of the example's world. */
import {
  backupStorage,
  examplePorts,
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
  const backups = shape.pbs ? 'backup server' : 'NAS';
  const plug = (node: string): string => `http://${HOST}:${ports.plugs}/plug/${node}/relay`;
  return `# yaml-language-server: $schema=../schema.json
#
# The inventory of the simulated ${alone === undefined ? 'cluster' : `node ${alone}`}: ${describeTopology(shape)}, four containers, a virtual machine, one ${backups} for the backups.
# Start ${alone === undefined ? 'the cluster' : 'all nodes'} with \`proxwarden lab up${topologyFlags(shape)}\`, then use this folder with \`--inventory\`. It is a real
# inventory: yours looks the same, with your own addresses. A change to it is made by pull request.

# One file describes one cluster (or one node that isn't in a cluster).
cluster: ${alone ?? 'home'}

# How the Proxmox VE API is reached. Name several nodes: when one is dead, the next one is asked.
api:
  endpoints:
${nodes.map(([, port]) => `    - https://${HOST}:${port}`).join('\n')}
  # Where the API token is to be found, never the token itself: env:NAME or file:PATH (one line, USER@REALM!NAME=SECRET).
  token: file:.lab/token
  # The certificate that signed those of the nodes. Also possible: { fingerprint: "AB:CD:…" }.
  tls: { ca: .lab/ca.pem }
${alone === undefined && isPair(shape) ? rootShell(portBase) : ''}
# Things that answer as long as the network of the machine that runs ProxWarden works: a gateway, a NAS, a backup
# server. When fewer than half of them answer, the trouble is on our side, and nothing is done.
canaries:
  - tcp:${HOST}:${ports.nas} # the ${backups}
  - tcp:${HOST}:${ports.plugs} # the smart plugs

# How a node is made provably off before its guests are started elsewhere. Here: a smart plug per node, which
# is switched by \`off\` and then read back by \`status\`; it is off when the answer's field \`ison\` is false.
nodes:
${nodes
  .map(
    ([node], index) => `  ${node}:
    fence:
      - http:
          off: { url: '${plug(node)}?turn=off' }
          on: { url: '${plug(node)}?turn=on' }
          status: { url: '${plug(node)}', field: ison, off: false }
      - manual${index === 0 ? ` # your own word counts, too: \`proxwarden fence confirm ${node}\`, while it is silent` : ''}`,
  )
  .join('\n')}

# What holds for every guest below, unless it says otherwise itself.
defaults:
  interval: 10s # how often \`check-and-failover\` looks at everything; \`init\` writes the same
  failureThreshold: 3 # so many runs in a row must fail before anything is done
  recoveryThreshold: 2 # and so many must succeed before it counts as healthy again
  serviceGrace: 0s # how long a service that fails may still come back by itself; 2m is usual
  nodeGrace: 0s # the same for a node that has fallen silent; 2m is usual
  backup:
    storage: ${backupStorage(shape, alone)}${alone === undefined ? '' : ' # one for each node: Proxmox VE prunes by vmid, and the nodes have equal ones'}
    maxAge: 24h # the most data, in time, that may be lost without a person's consent
    beforeFailover: when-source-alive # a service that fails on a living node is backed up afresh and moved with that
  failover:
    auto: true # false: only observe and tell
    proof: stopped # what is needed before a copy is started: the original is proven stopped, or its node off
    cooldown: 10s # after a failover, the same guest isn't moved again for so long; 1h is usual
    maxPerDay: 50 # so often may it be moved by itself; 2 are usual, then a person has to look
    restoreStorage: local # where the copy's disk goes${
      alone === undefined
        ? ''
        : `
    autostart: proxwarden # nothing else keeps an original from starting when its node returns`
    }

# Brakes for a bad day; 6 an hour are usual.
limits: { failoversPerRun: 3, failoversPerHour: 30 }

containers:${containers(ports, shape, alone)}${guests(ports, shape, alone)}`;
}

/** The virtual machine's part of the inventory. */
function guests(ports: ExamplePorts, shape: Topology, alone: string | undefined): string {
  if (alone !== undefined && placeOf('homeassistant', shape).home !== alone) return '';
  return `
# Containers and virtual machines can both stand under \`guests\`, which means the same as \`containers\`.
guests:
  # Home Assistant in a virtual machine: it comes back as a container does.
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
  const isLeft = alone === undefined && nodeNames(shape).length === 2;
  return [...place.targets, ...(isLeft ? [place.home] : [])]
    .map((node) => (alone === undefined ? node : `${node}/${node}`))
    .join(', ');
}

function rootShell(portBase: number): string {
  return `
# Two nodes without a third vote: when one is proven off, the other one goes on alone. ProxWarden types \`pvecm expected 1\`
# there, as root by ssh. The lab has an ssh of its own for it: \`proxwarden lab up\` says how to put it on your PATH.
shell: { ssh: { port: ${sshPort(portBase)} } }
lowerVotes: after-fence
`;
}

/** The containers' part of the inventory, with the nodes that each may move to. */
function containers(ports: ExamplePorts, shape: Topology, alone: string | undefined): string {
  const targets = (name: ContainerName): string => targetsOf(name, shape, alone);
  const entries: Readonly<Record<ContainerName, string>> = {
    dns: `  # The name server. First in line when several guests have to be moved.
  dns:
    vmid: 101
    priority: 1
    nodes: [${targets('dns')}] # where it may go, in this order
    checks: # all of them must pass
      - tcp: ${HOST}:${ports.dns}
      - dns: { server: '${HOST}:${ports.dns}', name: example.org, type: A }
    hooks:
      after: [hooks/log-failover.sh] # run when the copy answers; this one writes a line to .lab/hooks.log
`,
    db: `  # The database: a port that accepts connections. Give such checks some time.
  db:
    vmid: ${placeOf('db', shape).vmid}
    priority: 2
    nodes: [${targets('db')}]
    checks:
      - tcp: ${HOST}:${ports.db}
        timeout: 5s
        attempts: 3
`,
    web: `  # A web site: status and content.
  web:
    vmid: 102
    priority: 3
    nodes: [${targets('web')}]
    checks:
      - http: { url: 'http://${HOST}:${ports.web}/', status: 200-399, body: web }
`,
    wiki: `  # Only watched: its state is shown and told, but it is never touched. A good way to begin.
  wiki:
    vmid: ${placeOf('wiki', shape).vmid}
    mode: observe # protect is the default, off ignores it
    nodes: [${targets('wiki')}]
    checks:
      - http: http://${HOST}:${ports.wiki}/
`,
  };
  const here = NAMES.filter((name) => alone === undefined || placeOf(name, shape).home === alone);
  return here.length === 0 ? ' {}\n' : `\n${here.map((name) => entries[name]).join('\n')}`;
}
