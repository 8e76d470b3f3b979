import { headerProblem } from '../../guests/vm/vma.ts';
import { schemaOf } from '../../release.ts';
import { archiveVmid, badVolume } from '../../storage/names.ts';
import { pbsTrouble } from '../../storage/pbs.ts';
import { parseRetention } from '../../storage/retention.ts';
import { isPbs } from '../../storage/types.ts';
import { Vzdump, type VzdumpRequest } from '../../storage/vzdump.ts';
import type { World } from '../../world.ts';
import { ROOT } from '../access/auth.ts';
import { ApiError, parameterError } from '../http.ts';
import { splitList, verify } from '../params.ts';
import type { Call, Route } from '../route.ts';
import { demandArchive } from './volumes.ts';

export const vzdumpRoutes: readonly Route[] = [
  { endpoint: 'POST /nodes/{node}/vzdump', answer: backup },
  { endpoint: 'GET /nodes/{node}/vzdump/extractconfig', answer: extractConfig },
];

const jobsOf = new WeakMap<World, Vzdump>();

export function vzdumpJobs(world: World): Vzdump {
  const jobs = jobsOf.get(world) ?? new Vzdump(world);
  jobsOf.set(world, jobs);
  return jobs;
}

/** `vzdump --KEY VALUE …` in a root shell. The space that its temporary files take is not simulated. */
export function backUpAsRoot(world: World, node: string, args: readonly string[]): void {
  const given = args.flatMap((key, index) =>
    index % 2 === 0 ? [[key.slice(2), args[index + 1] ?? ''] as const] : [],
  );
  const params = verify(
    'POST /nodes/{node}/vzdump',
    new Map([['node', node], ...given]),
    schemaOf(world, node),
  );
  backup({ world, caller: ROOT, node, params });
}

function backup({ world, caller, node, params }: Call): unknown {
  const list = params.text('vmid');
  if (list === undefined && !params.flag('all')) throw parameterError({ vmid: 'property is missing' });
  const storage = params.text('storage') ?? 'local';
  if (world.storages.find(storage) !== undefined)
    caller.demand(`/storage/${storage}`, 'Datastore.AllocateSpace');
  if (params.has('tmpdir') && caller.id !== ROOT.id)
    throw parameterError({ tmpdir: 'Only root may set this option.' });
  if (params.has('bwlimit')) caller.demand('/', 'Sys.Modify');
  if (params.has('prune-backups')) caller.demand(`/storage/${storage}`, 'Datastore.Allocate');
  const vmids = list === undefined ? world.cfs.list(node) : splitList(list).map(Number);
  // Pitfall: if all guests are on other nodes, the call backs up nothing and still succeeds.
  const mine = vmids.filter((vmid) => [null, node].includes(world.cfs.find(vmid)));
  if (mine.length === 0) return 'OK';
  const options = params
    .entries()
    .filter(([key]) => key !== 'vmid' && key !== 'node')
    .map(([key, value]) => `--${key} ${/[\s{}']/.test(value) ? `'${value}'` : value}`);
  const request = {
    vmids,
    storage,
    mode: vzdumpMode(params.text('mode')),
    compress: params.text('compress') ?? '0',
    notesTemplate: params.text('notes-template'),
    protected: params.flag('protected'),
    remove: params.has('remove') ? params.flag('remove') : true,
    retention: params.has('prune-backups') ? parseRetention(params.must('prune-backups')) : undefined,
    byMetadata: params.text('pbs-change-detection-mode') === 'metadata',
    isScheduled: false,
    tmpdir: params.text('tmpdir'),
    lockwait: params.integer('lockwait') ?? 180,
    bwlimit: params.integer('bwlimit') ?? 0,
    commandLine: [...vmids, `--node ${node}`, ...options].join(' '),
  };
  const id = vmids.length === 1 ? String(vmids[0]) : '';
  return world.tasks.spawn(node, 'vzdump', id, caller.id, (worker) =>
    vzdumpJobs(world).run(worker, node, caller, request),
  ).upid;
}

export function vzdumpMode(text: string | undefined): VzdumpRequest['mode'] {
  return text === 'stop' || text === 'suspend' ? text : 'snapshot';
}

async function extractConfig({ world, caller, node, params }: Call): Promise<unknown> {
  const volid = params.must('volume');
  const [storage = ''] = volid.split(':', 1);
  const spec = world.storages.demand(storage, node);
  const vmid = archiveVmid(volid);
  if (vmid === null) throw badVolume(spec, volid);
  demandArchive(caller, storage, vmid);
  const { servers } = world.storages;
  const client = (error: string): ApiError =>
    new ApiError(500, `proxmox-backup-client failed: Error: ${error}`);
  const refused = isPbs(spec)
    ? await servers.readProblem(spec, vmid, world.storages.isCut(spec, node))
    : null;
  if (refused !== null) throw client(refused);
  if (!isPbs(spec)) await world.storages.demandReachable(spec, node);
  const archive = world.storages.archive(volid, node);
  if (archive === undefined) throw new ApiError(500, `volume '${volid}' does not exist`);
  if (archive.truncated === 'header') throw new ApiError(500, headerProblem(world.storages.pathOf(volid)));
  const trouble = pbsTrouble(spec, archive);
  if (trouble !== null) throw client(trouble);
  return archive.config;
}
