import { shutdownNode } from '../cluster/power.ts';
import { headRequestStatus } from '../cluster/reachability.ts';
import { swapBytesOf } from '../guests/hardware.ts';
import { nodeUsage } from '../guests/view.ts';
import { machinesOf } from '../guests/vm/machine-types.ts';
import { managerOf } from '../release.ts';
import { ApiError } from './http.ts';
import type { Call, Route } from './route.ts';

export const nodeRoutes: readonly Route[] = [
  {
    endpoint: 'GET /nodes/{node}/capabilities/qemu/machines',
    answer: ({ world, node }) => machinesOf(world, node),
  },
  { endpoint: 'GET /nodes/{node}/status', demands: ['/nodes/{node}', 'Sys.Audit'], answer: status },
  { endpoint: 'POST /nodes/{node}/status', demands: ['/nodes/{node}', 'Sys.PowerMgmt'], answer: power },
  { endpoint: 'GET /nodes/{node}/query-url-metadata', answer: queryUrl },
  { endpoint: 'GET /nodes/{node}/config', demands: ['/', 'Sys.Audit'], answer: config },
  { endpoint: 'PUT /nodes/{node}/config', demands: ['/', 'Sys.Modify'], answer: setConfig },
];

const ONBOOT_DELAY_KEY = 'startall-onboot-delay';

/** The flags of a processor from the last ten years. */
const FLAGS = 'fpu sse sse2 pni ssse3 fma sse4_1 sse4_2 movbe popcnt aes xsave avx f16c abm bmi1 avx2 bmi2';

function status({ world, node }: Call): unknown {
  const usage = nodeUsage(world, node);
  const kernel = {
    sysname: 'Linux',
    release: '6.8.12-9-pve',
    machine: world.spec.nodes.find(({ name }) => name === node)?.machine ?? 'x86_64',
    version: '#1 SMP PREEMPT_DYNAMIC PMX',
  };
  const swap = swapBytesOf(world, node);
  const free = usage.maxdisk - usage.disk;
  return {
    uptime: usage.uptime,
    cpu: usage.cpu,
    wait: 0,
    idle: 0,
    loadavg: ['0.22', '0.42', '0.43'],
    memory: { total: usage.maxmem, used: usage.mem, free: usage.maxmem - usage.mem },
    swap: { total: swap, used: 0, free: swap },
    rootfs: { total: usage.maxdisk, used: usage.disk, avail: free, free },
    ksm: { shared: 0 },
    cpuinfo: {
      model: 'lab',
      cores: usage.maxcpu,
      cpus: usage.maxcpu,
      sockets: 1,
      mhz: '2596.130',
      user_hz: 100,
      hvm: '',
      flags: world.spec.nodes.find(({ name }) => name === node)?.flags ?? FLAGS,
    },
    'boot-info': { mode: 'legacy-bios' },
    'current-kernel': kernel,
    kversion: `${kernel.sysname} ${kernel.release} ${kernel.version}`,
    pveversion: managerOf(world),
  };
}

/** Of a node's settings, the lab has only the start delay. */
function config({ world, node }: Call): unknown {
  const { onbootDelay } = world.nodes.get(node);
  return onbootDelay === 0 ? {} : { [ONBOOT_DELAY_KEY]: onbootDelay };
}

function setConfig({ world, node, params }: Call): unknown {
  const state = world.nodes.get(node);
  if (params.text('delete') === ONBOOT_DELAY_KEY) state.onbootDelay = 0;
  state.onbootDelay = params.integer(ONBOOT_DELAY_KEY) ?? state.onbootDelay;
  return null;
}

function power({ world, node, params }: Call): unknown {
  shutdownNode(world, node, { reboot: params.must('command') === 'reboot', by: 'API' });
  return null;
}

/** The lab has no web servers, so only the API of another node can respond, and that has no HEAD method. */
async function queryUrl({ world, caller, node, params }: Call): Promise<never> {
  const isAdmin = caller.mayAny('/', ['Sys.Audit']) && caller.mayAny('/', ['Sys.Modify']);
  if (!isAdmin) caller.demand(`/nodes/${node}`, 'Sys.AccessNetwork');
  const url = URL.canParse(params.must('url')) ? new URL(params.must('url')) : null;
  // The request is synchronous, so its worker serves nothing else, even after the client has given up.
  const state = world.nodes.get(node);
  state.blockedWorkers += 1;
  try {
    const line = url === null ? '400 URL must be absolute' : await headRequestStatus(world, node, url);
    throw new ApiError(500, `invalid server response: '${line}'`);
  } finally {
    state.blockedWorkers -= 1;
  }
}
