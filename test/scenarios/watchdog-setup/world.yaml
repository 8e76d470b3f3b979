version: 9.3.1
jobs: [{ id: nightly, storage: nas }]
vms:
  - { vmid: 201, name: nvr, node: pve2 }
containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
  - { vmid: 103, name: vpn, node: pve3 }
backups:
  - { vmid: 101, age: 4h }
