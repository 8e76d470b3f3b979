storages:
  - { id: local, type: lvmthin, content: [rootdir], nodes: [pve1, pve3] }
  - { id: small, type: lvmthin, content: [rootdir], nodes: [pve2], sizeMiB: 1000 }
  - { id: nas, content: [backup], shared: true }
containers:
  - {
      vmid: 101,
      name: web,
      node: pve1,
      diskMiB: 200000,
      usedMiB: 100,
      serves: ['http 10.0.0.101:80'],
      config: { features: 'keyctl=1,nesting=1' },
    }
backups:
  - { vmid: 101, age: 4h }
