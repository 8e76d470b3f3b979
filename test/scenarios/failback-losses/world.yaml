storages:
  - { id: local, content: [rootdir, images] }
  - { id: nas, content: [backup], shared: true, maxProtected: 1 }
containers:
  - vmid: 101
    name: web
    node: pve1
    serves: ['http 10.0.0.101:80']
    config: { mp0: 'local:101/vm-101-disk-1.raw,mp=/cache,size=1G', unused0: 'local:101/vm-101-disk-2.raw' }
backups:
  - { vmid: 101, age: 4h }
