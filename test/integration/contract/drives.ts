/** Every call of the client, with all combinations of its arguments. */

import type { PveApi } from '../../../lib/pve/api.ts';

export const VOLID = 'nas:backup/vzdump-lxc-101-2026_11_22-20_16_47.tar.zst';
const TOKEN_UPID = 'UPID:pve1:000032D1:00062E73:6B0352A7:vzdump:401:proxwarden@pve!ha:';
const ACL = { path: '/', role: 'ProxWardenGuard', who: 'proxwarden@pve', propagate: false };
const NEW_JOB = {
  all: '1',
  exclude: '201',
  storage: 'nas',
  schedule: '00:30',
  mode: 'snapshot',
  compress: 'zstd',
  'prune-backups': 'keep-daily=7,keep-weekly=4',
  'notes-template': '{{guestname}}',
  comment: 'created by proxwarden init',
};
/** Every method with all combinations of its arguments. If a method is missing here, this doesn't compile. */
export const DRIVES: {
  readonly [
    M in Exclude<
      keyof PveApi,
      | 'cluster'
      | 'endpoints'
      | 'useEndpoint'
      | 'skipped'
      | 'unansweredReads'
      | 'failedReads'
      | 'expectGuests'
      | 'expectNodes'
      | 'close'
    >
  ]: readonly ((api: PveApi) => Promise<unknown>)[];
} = {
  endpointView: [(api) => api.endpointView(api.endpoints[0] ?? '')],
  survey: [
    (api) => api.survey.names(),
    (api) => api.survey.certificates(),
    (api) => api.survey.config('pve1', { vmid: 101 }),
    (api) => api.survey.addresses('pve1', { vmid: 101, macs: [] }),
    (api) => api.survey.addresses('pve1', { vmid: 201, type: 'qemu', macs: [] }),
    (api) => api.survey.nodeNetwork('pve1'),
    (api) => api.survey.vnets(),
    (api) => api.survey.storageServers(),
  ],
  accounts: [
    (api) => api.accounts.roles(),
    (api) => api.accounts.users(),
    (api) => api.accounts.acl(),
    (api) => api.accounts.pools(),
    (api) => api.accounts.poolGuests('proxwarden-drill'),
    (api) => api.accounts.leavePool('proxwarden-drill', 999_100_101),
    (api) => api.accounts.tasks(),
    (api) => api.accounts.addRole('ProxWarden', ['VM.Audit', 'VM.Backup']),
    (api) => api.accounts.extendRole('ProxWarden', ['VM.Allocate']),
    (api) => api.accounts.addUser('proxwarden@pve', 'ProxWarden'),
    (api) =>
      api.accounts.addToken('proxwarden@pve', 'cli', {
        comment: 'ProxWarden on pi',
        expire: 1_900_000_000,
        separated: true,
      }),
    (api) => api.accounts.addPool('proxwarden-drill', 'test copies'),
    (api) => api.accounts.grant(ACL),
    (api) => api.accounts.revoke({ ...ACL, who: 'proxwarden@pve!cli' }),
    (api) => api.accounts.removeRole('ProxWarden'),
    (api) => api.accounts.removeToken('proxwarden@pve', 'cli'),
    (api) => api.accounts.removeUser('proxwarden@pve'),
    (api) => api.accounts.addStorage({ storage: 'own', type: 'dir', path: '/mnt/own', nodes: 'pve1' }),
    (api) => api.accounts.removePool('proxwarden-drill'),
    (api) => api.accounts.setBackupJob({ id: 'nightly', isNew: false, params: { vmid: '101,102' } }),
    (api) => api.accounts.setBackupJob({ id: 'proxwarden', isNew: true, params: NEW_JOB }),
  ],
  agent: [
    (api) => api.agent.ping('pve1', 201),
    (api) => api.agent.run('pve1', 999_000_201, ['/bin/wget', '-qO-', 'http://10.199.9.151/']),
    (api) => api.agent.execStatus('pve1', 999_000_201, 733),
  ],
  version: [(api) => api.version()],
  resources: [(api) => api.resources()],
  nodeAnswers: [(api) => api.nodeAnswers('pve1')],
  reachFrom: [(api) => api.reachFrom('pve2', 'https://10.0.0.11:8006/')],
  netstat: [(api) => api.netstat('pve-1')],
  nodeFacts: [(api) => api.nodeFacts('pve2')],
  guestDetail: [(api) => api.guestDetail('pve1', 101), (api) => api.guestDetail('pve1', 201)],
  config: [(api) => api.config('pve1', 101)],
  inspect: [
    (api) => api.inspect.nodeTime('pve1'),
    (api) => api.inspect.timeZone('pve1'),
    (api) => api.inspect.onbootDelay('pve1'),
    (api) => api.inspect.nodeVersion('pve1'),
    (api) => api.inspect.machineTypes('pve1'),
    (api) => api.inspect.processorFlags('pve1'),
    (api) => api.inspect.mappings('pci'),
    (api) => api.inspect.pciDevices('pve1'),
    (api) => api.inspect.snippets('pve1', 'local'),
    (api) => api.inspect.bootedAt('pve1'),
    (api) => api.inspect.memory('pve1'),
    (api) => api.inspect.dropsErrorTexts(api.endpoints[0] ?? '', 'pve1'),
    (api) => api.inspect.macsOf({ type: 'lxc', node: 'pve1', vmid: 101 }),
    (api) => api.inspect.macsOf({ type: 'qemu', node: 'pve1', vmid: 200 }),
    (api) => api.inspect.statusOf({ type: 'qemu', node: 'pve1', vmid: 200 }),
    (api) => api.inspect.stateOf({ type: 'qemu', node: 'pve1', vmid: 200 }),
    (api) => api.inspect.backupDefaults('pve1', 'nas'),
    (api) => api.inspect.excludingJobs(),
    (api) => api.inspect.backupNotes('pve1', VOLID),
    (api) => api.inspect.snapshots('pve1', { vmid: 101 }),
    (api) => api.inspect.snapshots('pve1', { type: 'qemu', vmid: 200 }),
    (api) => api.inspect.privileges(),
    (api) => api.inspect.token('proxwarden@pve', 'cli'),
    (api) => api.inspect.backupJobs(),
    (api) => api.inspect.backupTasks('pve1'),
    (api) => api.inspect.storages(),
    (api) => api.inspect.votes(),
    (api) => api.inspect.qdevice(),
    (api) => api.inspect.replicationJobs(),
    (api) => api.inspect.replicas('pve1'),
    (api) => api.inspect.tagAccess(),
    (api) => api.inspect.policies(),
  ],
  permissions: [(api) => api.permissions()],
  haResources: [(api) => api.haResources()],
  haGroups: [(api) => api.haGroups()],
  haServicesRun: [(api) => api.haServicesRun('pve1')],
  haCanDisarm: [(api) => api.haCanDisarm()],
  setHaArmed: [(api) => api.setHaArmed(true), (api) => api.setHaArmed(false)],
  createSentinel: [(api) => api.createSentinel({ node: 'pve1', vmid: 999_980_001 })],
  runsNoGuest: [(api) => api.runsNoGuest('pve1', api.endpoints[0] ?? '')],
  haLrms: [(api) => api.haLrms()],
  haMaintenance: [(api) => api.haMaintenance()],
  createHaGroup: [(api) => api.createHaGroup('pw-guard-pve3', ['pve3', 'pve2'])],
  createHaResource: [
    (api) =>
      api.createHaResource('ct:101', { state: 'disabled', group: 'pw-guard-pve3', comment: 'by ProxWarden' }),
    (api) => api.createHaResource('ct:101', { state: 'ignored', comment: 'by ProxWarden' }),
    (api) => api.createHaResource('vm:201', { state: 'ignored', comment: 'by ProxWarden' }),
  ],
  haRules: [(api) => api.haRules()],
  haIgnoresEntries: [(api) => api.haIgnoresEntries()],
  createHaRule: [
    (api) =>
      api.createHaRule('pw-guard-pve3-101', {
        nodes: ['pve3', 'pve2'],
        resources: ['ct:101', 'ct:102'],
        comment: 'by ProxWarden',
      }),
  ],
  deleteHaRule: [(api) => api.deleteHaRule('pw-guard-pve3-101')],
  setHaState: [(api) => api.setHaState('ct:101', 'disabled'), (api) => api.setHaState('ct:101', 'ignored')],
  setHaComment: [(api) => api.setHaComment('ct:101', 'ProxWarden guard, op-1')],
  deleteHaResource: [(api) => api.deleteHaResource('ct:101')],
  deleteHaGroup: [(api) => api.deleteHaGroup('pw-guard-pve3')],
  backups: [(api) => api.backups('pve1', 'nas'), (api) => api.backups('pve1', 'nas', { vmid: 101 })],
  archivedConfig: [(api) => api.archivedConfig('pve1', VOLID)],
  nets: [(api) => api.nets('pve1', { vmid: 101 }), (api) => api.nets('pve1', { volid: VOLID })],
  protectBackup: [
    (api) => api.protectBackup('pve1', VOLID, true),
    (api) => api.protectBackup('pve1', 'pbs:backup/ct/101/2026-11-22T20:16:47Z', false),
  ],
  noteBackup: [(api) => api.noteBackup('pve1', VOLID, 'of dns\nß')],
  deleteBackup: [
    (api) => api.deleteBackup('pve1', VOLID),
    (api) => api.deleteBackup('pve1', 'pbs:backup/ct/101/2026-11-22T20:16:47Z'),
  ],
  powerTasks: [(api) => api.powerTasks()],
  nodePowerTasks: [(api) => api.nodePowerTasks('pve1')],
  runningTasks: [(api) => api.runningTasks('pve1', 'vzdump'), (api) => api.runningTasks('pve1', null)],
  vzdump: (['snapshot', 'suspend', 'stop'] as const).map(
    (mode) => (api) =>
      api.vzdump('pve1', {
        vmid: 101,
        storage: 'nas',
        mode,
        notes: 'dns\nüö \\'.repeat(300),
        prune: mode === 'stop',
      }),
  ),
  restore: [
    (api) =>
      api.restore('pve2', {
        vmid: 1000201,
        volid: 'nas:backup/vzdump-qemu-201-2026_12_24-01_12_15.vma.zst',
        storage: 'local-lvm',
        description: 'x'.repeat(8000),
        tags: ['proxwarden'],
        mounts: null,
        nets: { net0: 'virtio=BC:24:11:00:02:01,bridge=vmbr0,link_down=1' },
        devices: { usb0: 'spice' },
        pool: 'proxwarden-drill',
      }),
    (api) =>
      api.restore('pve2', {
        vmid: 1000101,
        volid: VOLID,
        storage: 'local-lvm',
        description: 'x'.repeat(8000),
        tags: ['proxwarden', 'a'],
        mounts: null,
      }),
    (api) =>
      api.restore('pve2', {
        vmid: 1000101,
        volid: VOLID,
        storage: 'local-lvm',
        description: '',
        tags: [],
        mounts: {
          rootfs: 'local-lvm:8,mountoptions=noatime;discard,acl=1',
          mp0: 'big:0.25,mp=/var/lib data,backup=1,ro=1',
        },
      }),
    (api) =>
      api.restore('pve2', {
        vmid: 999000101,
        volid: VOLID,
        storage: 'local-lvm',
        description: '',
        tags: null,
        mounts: null,
        nets: { net0: 'name=eth0,bridge=vmbr0,ip=dhcp,type=veth,link_down=1' },
        pool: 'proxwarden-drill',
      }),
  ],
  createVm: [
    (api) =>
      api.createVm('pve1', {
        vmid: 999_990_000,
        name: 'rehearsal',
        description: 'ProxWarden: new',
        pool: 'proxwarden-drill',
        nets: { net0: 'virtio,bridge=vmbr0,link_down=1' },
        storage: 'local',
        diskMiB: 8,
      }),
  ],
  start: [(api) => api.start('pve1', 101), (api) => api.start('pve1', 201)],
  stop: [(api) => api.stop('pve1', 999999999), (api) => api.stop('pve1', 201)],
  resume: [(api) => api.resume('pve1', 201)],
  shutdown: [
    (api) => api.shutdown('pve1', 101, 60),
    (api) => api.shutdown('pve1', 201, 180, { force: true }),
  ],
  destroy: [(api) => api.destroy('pve1', 101), (api) => api.destroy('pve2', 1000201)],
  setConfig: [
    (api) => api.setConfig('pve1', 101, { onboot: true }),
    (api) => api.setConfig('pve1', 101, { protection: false }),
    (api) =>
      api.setConfig('pve1', 201, {
        onboot: false,
        protection: false,
        tags: ['proxwarden'],
        description: 'of home',
        nets: { net0: 'virtio=BC:24:11:00:02:01,bridge=vmbr0,firewall=1' },
        hardware: { ide2: 'none,media=cdrom' },
        digest: 'da39a3ee5e6b4b0d3255bfef95601890afd80709',
      }),
    (api) => api.setConfig('pve1', 101, { onboot: false, tags: ['a', 'proxwarden'], description: 'ß\n' }),
    (api) => api.setConfig('pve1', 101, { tags: [], description: '' }),
    (api) =>
      api.setConfig('pve2', 999100101, {
        description: 'x',
        nets: { net0: 'name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:00:01,ip=dhcp,type=veth' },
        digest: 'da39a3ee5e6b4b0d3255bfef95601890afd80709',
      }),
  ],
  storageStatus: [
    (api) => api.storageStatus('pve1', 'local'),
    (api) => api.resources().then(() => api.storageStatus('pve3', 'local')),
  ],
  activateStorage: [(api) => api.activateStorage('pve1', 'local')],
  volumes: [(api) => api.volumes('pve1', 'local', 101)],
  powerNode: [(api) => api.powerNode('pve1', 'reboot'), (api) => api.powerNode('pve1', 'shutdown')],
  setOnbootDelay: [(api) => api.setOnbootDelay('pve1', 120), (api) => api.setOnbootDelay('pve1', 0)],
  stopTask: [(api) => api.stopTask(TOKEN_UPID)],
  taskStatus: [(api) => api.taskStatus(TOKEN_UPID)],
  taskLog: [(api) => api.taskLog(TOKEN_UPID), (api) => api.taskLog(TOKEN_UPID, { start: 700 })],
  tasks: [
    (api) => api.tasks('pve1', { vmid: 101, since: 1_795_378_607_123 }),
    (api) => api.tasks('pve1', { vmid: 101, since: 0, type: 'vzdump' }),
  ],
};
