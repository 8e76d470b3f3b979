throughputMiB: 100
storages:
  - { id: local, type: lvmthin, content: [rootdir, images], sizeMiB: 400000 }
  - { id: nas, type: nfs, shared: true, content: [backup], sizeMiB: 900000 }
containers:
  - { vmid: 101, name: web, node: pve2, diskMiB: 20000, usedMiB: 16000, serves: ['http 10.0.0.101:80'] }
  - { vmid: 102, name: cloud, node: pve2, diskMiB: 30000, usedMiB: 20000, serves: ['http 10.0.0.102:80'] }
backups: [{ vmid: 101, age: 4h }, { vmid: 102, age: 4h }]
