storages:
  - { id: tank, type: zfspool, content: [rootdir], nodes: [pve1, pve3] }
  - { id: local-lvm, type: lvmthin, content: [rootdir], nodes: [pve2] }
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
