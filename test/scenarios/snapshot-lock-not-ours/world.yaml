storages:
  - { id: local-lvm, type: lvmthin, content: [rootdir, images], sizeMiB: 40000 }
  - { id: nas, content: [backup], shared: true }
containers:
  - { vmid: 101, name: web, node: pve1, storage: local-lvm, diskMiB: 4000, serves: ['http 10.0.0.101:80'] }
  - {
      vmid: 102,
      name: db,
      node: pve1,
      storage: local-lvm,
      config: { lock: snapshot },
      serves: ['http 10.0.0.102:80'],
    }
vms:
  - { vmid: 201, name: home, node: pve1, storage: local-lvm, diskMiB: 4000, serves: ['http 10.0.0.201:80'] }
backups: [{ vmid: 101, age: 4h }, { vmid: 102, age: 4h }, { vmid: 201, age: 4h }]
