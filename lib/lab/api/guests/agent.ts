/** The guest agent of a VM, which reports whether the OS is up and runs programs in it. Measured on 9.2. */

import { parseConfig } from '../../guests/config.ts';
import type { LabCopy } from '../../guests/copy.ts';
import { runProgram } from '../../guests/vm/programs.ts';
import { hasAgent } from '../../guests/vm/view-vm.ts';
import { ApiError } from '../http.ts';
import type { Call, Route } from '../route.ts';

const AGENT = '/nodes/{node}/qemu/{vmid}/agent';
const AUDIT = ['/vms/{vmid}', 'VM.GuestAgent.Audit', 'VM.GuestAgent.Unrestricted'] as const;
const ANY = ['/vms/{vmid}', 'VM.GuestAgent.Unrestricted'] as const;

/** In milliseconds. */
const TIMES = { silence: 3_000, program: 500, missingProgram: 5_300 } as const;

export const agentRoutes: readonly Route[] = [
  { endpoint: `POST ${AGENT}/ping`, demands: AUDIT, answer: ping },
  { endpoint: `GET ${AGENT}/network-get-interfaces`, demands: AUDIT, answer: interfaces },
  { endpoint: `POST ${AGENT}/exec`, demands: ANY, answer: exec },
  { endpoint: `GET ${AGENT}/exec-status`, demands: ANY, answer: execStatus },
];

/** Returns the copy if its agent responds. Otherwise, for example during boot, throws after three seconds. */
async function answering({ world, node, params }: Call): Promise<LabCopy> {
  const vmid = params.vmid();
  const { guests, core } = world;
  const { text } = guests.config(node, vmid, 'qemu');
  if (!hasAgent(parseConfig(text).values)) throw new ApiError(500, 'No QEMU guest agent configured');
  const copy = guests.copy(node, vmid);
  if (copy === undefined) throw new ApiError(500, `VM ${vmid} is not running`);
  if (guests.agentAnswers(copy)) return copy;
  await core.sleep(TIMES.silence);
  throw new ApiError(500, 'QEMU guest agent is not running');
}

async function ping(call: Call): Promise<unknown> {
  await answering(call);
  return { result: {} };
}

async function interfaces(call: Call): Promise<unknown> {
  const { mac, disk } = await answering(call);
  const networkInterface = (name: string, hardware: string, cidrs: readonly string[]): unknown => ({
    name,
    'hardware-address': hardware,
    'ip-addresses': cidrs.map((cidr) => {
      const [address = '', prefix = ''] = cidr.split('/');
      const type = address.includes(':') ? 'ipv6' : 'ipv4';
      return { 'ip-address': address, 'ip-address-type': type, prefix: Number(prefix) };
    }),
    statistics: { 'rx-bytes': 0, 'tx-bytes': 0 },
  });
  const address = disk?.content.system?.address;
  const card =
    mac === null ? [] : [networkInterface('eth0', mac.toLowerCase(), address === undefined ? [] : [address])];
  return { result: [networkInterface('lo', '00:00:00:00:00:00', ['127.0.0.1/8', '::1/128']), ...card] };
}

async function exec(call: Call): Promise<unknown> {
  const copy = await answering(call);
  const { core, guests, tasks } = call.world;
  // The parameter is repeated, once for each word of the command.
  const command = call.params.must('command').split('\0');
  const ended = runProgram(command, {
    services: guests.inside(copy.node, copy.vmid) ?? [],
    linkDown: copy.linkDown,
  });
  if (ended === null) {
    await core.sleep(TIMES.missingProgram);
    throw new ApiError(596, 'Broken pipe', { body: 'empty' });
  }
  const pid = tasks.newPid(copy.node);
  copy.programs.set(pid, { ...ended, at: core.now() });
  return { pid };
}

/** Returns the state of a program. Its result can be read only once. */
async function execStatus(call: Call): Promise<unknown> {
  const { programs } = await answering(call);
  const pid = call.params.integer('pid') ?? 0;
  const program = programs.get(pid);
  if (program === undefined) throw new ApiError(500, 'Agent error: PID ld does not exist');
  if (call.world.core.since(program.at) < TIMES.program) return { exited: 0 };
  programs.delete(pid);
  const { exitcode, out, err } = program;
  return {
    exited: 1,
    exitcode,
    ...(out === '' ? {} : { 'out-data': out, 'out-truncated': 0 }),
    ...(err === '' ? {} : { 'err-data': err, 'err-truncated': 0 }),
  };
}
