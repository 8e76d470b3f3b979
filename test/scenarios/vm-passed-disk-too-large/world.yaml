storages:
  - { id: local, content: [rootdir, images] }
  - { id: nas, type: pbs, content: [backup], shared: true }
vms:
  - vmid: 201
    name: app
    node: pve1
    serves: ['http 10.0.0.201:80']
    config: { scsi1: '/dev/disk/by-id/ata-DISK_A,size=3726G' }
backups:
  - { vmid: 201, age: 4h }
