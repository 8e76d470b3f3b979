vms:
  - { vmid: 201, name: app, node: pve1, agent: true, serves: ['http 10.0.0.201:80'] }
backups: [{ vmid: 201, age: 4h }]
drills: true
