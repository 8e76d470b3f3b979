vms:
  - vmid: 201
    name: app
    node: pve1
    serves: ['http 10.0.0.201:80']
    config: { ide2: 'local:iso/debian-cloudinit.iso,media=cdrom,size=366K' }
backups:
  - { vmid: 201, age: 4h }
