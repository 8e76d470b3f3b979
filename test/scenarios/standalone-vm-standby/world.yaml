cluster: null
nodes: [pve1]
drills: true
storages:
  - { id: local, content: [rootdir, images] }
  - { id: nas, content: [backup], shared: true, export: attic }
  - { id: nas-cellar, content: [backup], shared: true, export: cellar }
vms:
  - {
      vmid: 201,
      name: web,
      node: pve1,
      onboot: false,
      agent: true,
      bootSeconds: 20,
      serves: ['http 10.0.0.201:8123'],
    }
backups:
  - { vmid: 201, age: 4h }
others:
  cellar:
    cluster: null
    nodes: [pve2]
    drills: true
    storages:
      - { id: tank, content: [rootdir, images] }
      - { id: nas, content: [backup], shared: true, export: cellar }
      - { id: nas-attic, content: [backup], shared: true, export: attic }
    vms:
      - {
          vmid: 201,
          name: db,
          node: pve2,
          storage: tank,
          onboot: false,
          agent: true,
          serves: ['http 10.0.0.202:80'],
        }
    backups:
      - { vmid: 201, age: 3h }
