storages:
  - { id: tank, type: zfspool, content: [rootdir, images] }
  - { id: nas, content: [backup], shared: true }
containers:
  - { vmid: 101, name: web, node: pve1, storage: tank, serves: ['http 10.0.0.101:80'] }
replicated: [101]
guestRights: [VM.Config.Disk]
backups: [{ vmid: 101, age: 4h }]
