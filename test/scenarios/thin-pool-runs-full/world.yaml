throughputMiB: 500
storages:
  - { id: local-lvm, type: lvmthin, content: [rootdir, images], sizeMiB: 40000 }
  - { id: nas, content: [backup], shared: true }
  - { id: pbs, type: pbs, content: [backup], shared: true, sizeMiB: 1000000 }
containers:
  - { vmid: 110, name: neighbor-pve2, node: pve2, storage: local-lvm, diskMiB: 30000 }
vms:
  - {
      vmid: 201,
      name: home,
      node: pve1,
      storage: local-lvm,
      diskMiB: 100000,
      usedMiB: 15000,
      serves: ['http 10.0.0.201:80'],
    }
backups: [{ vmid: 201, age: 4h, storage: pbs }]
