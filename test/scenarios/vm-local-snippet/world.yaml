vms:
  - vmid: 201
    name: app
    node: pve1
    serves: ['http 10.0.0.201:80']
    config: { ide2: 'local:vm-201-cloudinit,media=cdrom', cicustom: 'vendor=local:snippets/agent.yaml' }
backups:
  - { vmid: 201, age: 4h }
