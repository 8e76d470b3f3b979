nodes: [{ name: pve1, paths: [/dev/ttyUSB0] }, { name: pve2, paths: [] }, { name: pve3, paths: [] }]
containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'], config: { dev0: /dev/ttyUSB0 } }
  - { vmid: 102, name: db, node: pve2, serves: ['tcp 10.0.0.102:5432'], raw: ['lxc.init.uid: 33'] }
backups:
  - { vmid: 101, age: 4h }
  - { vmid: 102, age: 4h }
drills: true
