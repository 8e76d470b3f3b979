vms:
  - {
      vmid: 201,
      name: wall,
      node: pve1,
      serves: ['http 10.0.0.201:80'],
      config: { hostpci0: 'mapping=wan', net0: '' },
    }
  - {
      vmid: 202,
      name: bare,
      node: pve1,
      serves: ['http 10.0.0.202:80'],
      config: { hostpci0: 'mapping=lan', net0: '', smbios1: '' },
    }
backups:
  - { vmid: 201, age: 4h }
  - { vmid: 201, age: 1h, foreign: { hostname: wall, mac: 'BC:24:11:99:99:99' } }
  - { vmid: 202, age: 4h }
