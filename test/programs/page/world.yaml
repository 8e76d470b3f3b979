containers:
  - { vmid: 101, name: dns, node: pve1, serves: ['tcp 10.0.0.101:80'] }
  - { vmid: 102, name: web, node: pve1, serves: ['tcp 10.0.0.102:80'] }
  - { vmid: 103, name: database, node: pve1, serves: ['tcp 10.0.0.103:80'] }
  - { vmid: 104, name: nextcloud, node: pve1, serves: ['tcp 10.0.0.104:80'] }
  - { vmid: 105, name: homeassistant, node: pve1, serves: ['tcp 10.0.0.105:80'] }
backups:
  - { vmid: 101, age: 1h }
  - { vmid: 102, age: 2h }
  - { vmid: 103, age: 3h }
  - { vmid: 104, age: 4h }
  - { vmid: 105, age: 5h }
