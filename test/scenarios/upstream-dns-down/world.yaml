containers:
  - { vmid: 101, name: dns, node: pve1, serves: ['http 10.0.0.53:80', 'dns 10.0.0.53:53'] }
backups:
  - { vmid: 101, age: 4h }
