throughputMiB: 500
storages:
  - { id: local-lvm, type: lvmthin, content: [rootdir, images], sizeMiB: 40000 }
  - { id: nas, content: [backup], shared: true }
  - { id: pbs, type: pbs, content: [backup], shared: true, sizeMiB: 1000000 }
containers:
  - {
      vmid: 101,
      name: web,
      node: pve1,
      storage: local-lvm,
      diskMiB: 100000,
      usedMiB: 8000,
      serves: ['http 10.0.0.101:80'],
    }
  - {
      vmid: 102,
      name: db,
      node: pve1,
      storage: local-lvm,
      diskMiB: 100000,
      usedMiB: 8000,
      serves: ['http 10.0.0.102:80'],
    }
  - {
      vmid: 103,
      name: wiki,
      node: pve1,
      storage: local-lvm,
      diskMiB: 100000,
      usedMiB: 8000,
      serves: ['http 10.0.0.103:80'],
    }
  - { vmid: 110, name: neighbor-pve2, node: pve2, storage: local-lvm, diskMiB: 34000 }
  - { vmid: 111, name: neighbor-pve3, node: pve3, storage: local-lvm, diskMiB: 14000 }
backups: [{ vmid: 101, age: 4h }, { vmid: 102, age: 4h }, { vmid: 103, age: 4h, storage: pbs }]
