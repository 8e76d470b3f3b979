nodes:
  - { name: pve1, pci: [{ id: '0000:01:00.0', class: '0x030000', name: GP107 }] }
  - { name: pve2, pci: [] }
  - pve3
mappings: [{ kind: dir, id: photos, nodes: [pve1] }]
drills: true
vms:
  - vmid: 201
    name: app
    node: pve1
    serves: ['http 10.0.0.201:80']
    config: { hostpci0: '0000:01:00,pcie=1', virtiofs0: photos }
backups:
  - { vmid: 201, age: 4h }
