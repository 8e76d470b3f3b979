storages:
  - { id: local-lvm, type: lvmthin, content: [rootdir, images], sizeMiB: 40000 }
  - { id: nas, content: [backup], shared: true }
containers:
  - { vmid: 101, name: web, node: pve1, storage: local-lvm, serves: ['http 10.0.0.101:80'] }
backups: [{ vmid: 101, age: 4h }]
