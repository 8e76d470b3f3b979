containers:
  - vmid: 201
    name: app
    node: pve1
    serves: ['http 10.0.0.201:80']
    config:
      { entrypoint: 'node server.js', lxc.init.uid: '1001', lxc.init.cwd: /app, lxc.signal.halt: SIGTERM }
backups:
  - { vmid: 201, age: 4h }
