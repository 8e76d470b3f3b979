nodes:
  - pve1
  - { name: pve2, bridges: [{ name: vmbr0, ports: '' }] }
  - { name: pve3, bridges: [{ name: vmbr0, ports: '' }] }
vms:
  - { vmid: 201, name: app, node: pve1, serves: ['http 10.0.0.201:80'] }
backups:
  - { vmid: 201, age: 4h }
