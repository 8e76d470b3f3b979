storages:
  - { id: local, content: [rootdir, images] }
  - { id: tank, type: zfspool, content: [rootdir, images], nodes: [pve1, pve2], sizeMiB: 4000000 }
  - { id: nas, content: [backup], shared: true }
guestRights: [VM.Config.Disk]
containers:
  - vmid: 101
    name: web
    node: pve1
    serves: ['http 10.0.0.101:80']
    config: { mp0: 'tank:subvol-101-disk-1,mp=/photos,backup=1,size=20G' }
vms:
  - vmid: 201
    name: app
    node: pve1
    serves: ['http 10.0.0.201:80']
    config: { scsi1: 'tank:vm-201-disk-1,size=20G' }
backups:
  - { vmid: 101, age: 4h }
  - { vmid: 201, age: 4h }
