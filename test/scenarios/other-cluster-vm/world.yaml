storages:
  - { id: local, content: [rootdir, images] }
  - { id: nas, content: [backup], shared: true, export: nas }
vms:
  - {
      vmid: 201,
      name: web,
      node: pve1,
      agent: true,
      bootSeconds: 20,
      serves: ['http 10.0.0.201:8123'],
      config: { ide2: 'local:iso/virtio-win.iso,media=cdrom' },
    }
backups:
  - { vmid: 201, age: 4h }
others:
  office:
    cluster: office
    nodes: [pve7, pve8, pve9]
    guestRights: [VM.GuestAgent.Audit, VM.Config.CDROM, VM.Config.HWType]
    storages:
      - { id: tank, content: [rootdir, images] }
      - { id: backups, content: [backup], shared: true, export: nas }
