nodes:
  - { name: pve1, pci: [{ id: '0000:02:00.0', class: '0x010601', name: ASM1166 }] }
  - pve2
  - pve3
vms:
  - vmid: 201
    name: app
    node: pve1
    serves: ['http 10.0.0.201:80']
    config: { hostpci0: '02:00.0' }
backups:
  - { vmid: 201, age: 4h }
