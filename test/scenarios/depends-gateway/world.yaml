router: gate
containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
vms:
  - { vmid: 202, name: gate, node: pve1, serves: ['tcp 10.0.0.254:443'] }
backups:
  - { vmid: 101, age: 4h }
