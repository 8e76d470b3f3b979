containers:
  - vmid: 101
    name: web
    node: pve1
    serves: ['http 10.0.0.101:80']
    config:
      mp0: /srv/media,mp=/media,ro=1
      mp1: local:101/vm-101-disk-1.raw,mp=/var/lib/web,backup=1,size=2G
      features: nesting=1,keyctl=1
      protection: '1'
      lxc.cgroup2.devices.allow: 'c 188:* rwm'
  - { vmid: 102, name: db, node: pve2, serves: ['tcp 10.0.0.102:5432'] }
backups:
  - { vmid: 101, age: 4h }
  - { vmid: 102, age: 4h }
guestRights: [VM.Config.Disk]
