throughputMiB: 100
storages:
  - { id: local-lvm, type: lvmthin, content: [rootdir, images], sizeMiB: 40000 }
  - { id: nas, content: [backup], shared: true }
containers:
  - {
      vmid: 101,
      name: web,
      node: pve1,
      storage: local-lvm,
      diskMiB: 100000,
      usedMiB: 15000,
      serves: ['http 10.0.0.101:80'],
    }
  - { vmid: 110, name: neighbor-pve2, node: pve2, storage: local-lvm, diskMiB: 25000 }
backups: [{ vmid: 101, age: 4h }]
