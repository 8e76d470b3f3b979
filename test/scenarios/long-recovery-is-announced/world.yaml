throughputMiB: 100
storages:
  - { id: local, type: lvmthin, content: [rootdir, images], sizeMiB: 400000 }
  - { id: nas, type: nfs, shared: true, content: [backup], sizeMiB: 900000 }
containers:
  - { vmid: 101, name: web, node: pve1, diskMiB: 4000, usedMiB: 2000, serves: ['http 10.0.0.101:80'] }
  - { vmid: 102, name: cloud, node: pve1, diskMiB: 80000, usedMiB: 60000, serves: ['http 10.0.0.102:80'] }
  - { vmid: 103, name: wiki, node: pve1, diskMiB: 8000, usedMiB: 4000, serves: ['http 10.0.0.103:80'] }
backups: [{ vmid: 101, age: 4h }, { vmid: 102, age: 4h }, { vmid: 103, age: 4h }]
