containers:
  - vmid: 101
    name: web
    node: pve1
    serves: ['http 10.0.0.101:80']
    config: { lxc.cgroup2.devices.allow: 'c 188:* rwm' }
vms:
  - vmid: 201
    name: app
    node: pve1
    serves: ['http 10.0.0.201:80']
    config: { ide2: 'local:iso/haos.iso,media=cdrom', usb0: 'host=10c4:ea60' }
backups: [{ vmid: 101, age: 4h }, { vmid: 201, age: 4h }]
