mappings: [{ kind: dir, id: photos, nodes: [pve1, pve3] }]
vms:
  - vmid: 201
    name: app
    node: pve1
    serves: ['http 10.0.0.201:80']
    config: { virtiofs0: 'photos,cache=auto' }
backups:
  - { vmid: 201, age: 4h }
