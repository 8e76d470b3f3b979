storages:
  - { id: tank, type: zfspool, content: [rootdir, images], nodes: [pve1] }
  - { id: local-lvm, type: lvmthin, content: [rootdir, images] }
  - { id: nas, content: [backup], shared: true }
containers:
  - {
      vmid: 101,
      name: web,
      node: pve1,
      storage: tank,
      diskMiB: 1024,
      usedMiB: 2560,
      serves: ['http 10.0.0.101:80'],
    }
  - {
      vmid: 102,
      name: dns,
      node: pve1,
      storage: tank,
      diskMiB: 1024,
      usedMiB: 500,
      serves: ['tcp 10.0.0.102:53'],
    }
backups: [{ vmid: 101, age: 4h }, { vmid: 102, age: 4h }]
