containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
  - {
      vmid: 110,
      name: dns,
      node: pve1,
      serves: ['tcp 10.0.0.110:53'],
      config: { net0: 'name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:00:6E,ip=dhcp,type=veth' },
    }
backups:
  - { vmid: 101, age: 4h }
  - { vmid: 110, age: 4h }
outside: ['10.0.0.1:53', '10.0.0.9:8007', '10.0.0.53:53']
