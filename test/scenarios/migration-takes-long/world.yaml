containers:
  - { vmid: 101, name: web, node: pve1, diskMiB: 40000, serves: ['http 10.0.0.101:80 after 3m'] }
backups: [{ vmid: 101, age: 4h }]
