nodes: [pve1, pve2]
qdevice: true
drills: true
throughputMiB: 5000
storages:
  - { id: local, type: lvmthin, content: [rootdir, images] }
  - { id: nas, type: nfs, shared: true, content: [backup], sizeMiB: 921600 }
containers:
  - { vmid: 101, name: web, node: pve1, diskMiB: 64000, usedMiB: 56000, serves: ['http 10.0.0.101:80'] }
backups: [{ vmid: 101, age: 4h }]
