nodes: [{ name: pve1, kvm: false }, { name: pve2, kvm: false }, { name: pve3, kvm: false }]
vms:
  - { vmid: 201, name: home, node: pve1, serves: ['http 10.0.0.201:8123'], config: { kvm: '0' } }
backups:
  - { vmid: 201, age: 4h }
drills: true
