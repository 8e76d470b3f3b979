rootLogin: true
onNodes: true
storages:
  - { id: local, type: dir, content: [backup] }
  - { id: local-lvm, type: lvmthin, content: [rootdir, images] }
  - { id: nas, type: nfs, content: [backup], shared: true, server: 10.0.0.20 }
outside: ['10.0.0.1:0', '10.0.0.20:0', '10.0.0.20:2049']
containers:
  - { vmid: 101, name: cloud, node: pve1, storage: local-lvm, serves: ['http 10.0.0.80:80'] }
  - { vmid: 102, name: dns, node: pve2, storage: local-lvm, serves: ['dns 10.0.0.53:53'] }
backups:
  - { vmid: 101, age: 15h }
  - { vmid: 102, age: 15h }
jobs:
  - { id: nightly }
