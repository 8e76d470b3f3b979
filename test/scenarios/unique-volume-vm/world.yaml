vms:
  - vmid: 101
    name: web
    node: pve1
    serves: ['http 10.0.0.101:80']
    config: { scsi1: 'local:101/vm-101-disk-1.raw,backup=0,size=1G' }
backups:
  - { vmid: 101, age: 4h }
drills: true
