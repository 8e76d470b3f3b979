throughputMiB: 500
storages:
  - { id: tank, type: zfspool, content: [rootdir, images], sizeMiB: 40000 }
  - { id: nas, content: [backup], shared: true }
containers:
  - {
      vmid: 101,
      name: web,
      node: pve1,
      storage: tank,
      diskMiB: 30000,
      usedMiB: 500,
      serves: ['http 10.0.0.101:80'],
    }
  - { vmid: 110, name: neighbor-pve2, node: pve2, storage: tank, diskMiB: 20000 }
vms:
  - {
      vmid: 201,
      name: home,
      node: pve1,
      storage: tank,
      diskMiB: 30000,
      usedMiB: 500,
      serves: ['http 10.0.0.201:80'],
    }
backups: [{ vmid: 101, age: 4h }, { vmid: 201, age: 4h }]
