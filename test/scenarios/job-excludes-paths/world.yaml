nodes: [pve1, { name: pve2, excludePath: /srv/media }, pve3]
containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
  - { vmid: 102, name: db, node: pve2, serves: ['tcp 10.0.0.102:5432'] }
vms:
  - { vmid: 201, name: app, node: pve2, serves: ['http 10.0.0.201:80'] }
jobs: [{ id: nightly, vmids: [101, 201] }]
backups:
  - { vmid: 101, age: 4h }
  - { vmid: 102, age: 4h }
  - { vmid: 201, age: 4h }
