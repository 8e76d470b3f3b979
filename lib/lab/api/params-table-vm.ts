/** The parameters for the endpoints of virtual machines, in the notation of params-table.ts. */

/** The keys that a VM's config may have. */
const CONFIG = `
    acpi:bool affinity:pve-cpuset agent:props allow-ksm:bool amd-sev:pve-qemu-sev-fmt
    arch:enum(x86_64|aarch64) args:str audio0:props autostart:bool balloon:int(0,)
    bios:enum(seabios|ovmf) boot:pve-qm-boot bootdisk:pve-qm-bootdisk cdrom:pve-qm-ide
    cicustom:pve-qm-cicustom cipassword:str citype:enum(configdrive2|nocloud|opennebula)
    ciupgrade:bool ciuser:str cores:int(1,) cpu:pve-vm-cpu-conf cpulimit:num(0,128)
    cpuunits:int(1,262144) description:str<8192 efidisk0:props freeze:bool hookscript:pve-volume-id
    hostpci[n]:pve-qm-hostpci hotplug:pve-hotplug-features hugepages:enum(any|2|1024) ide[n]:props
    intel-tdx:pve-qemu-tdx-fmt ipconfig[n]:pve-qm-ipconfig ivshmem:props keephugepages:bool
    keyboard:enum(de|de-ch|da|en-gb|en-us|es|fi|fr|fr-be|fr-ca|fr-ch|hu|is|it|ja|lt|mk|nl|no|pl|pt|pt-br|sv|sl|tr)
    kvm:bool localtime:bool
    lock:enum(backup|clone|create|migrate|rollback|snapshot|snapshot-delete|suspending|suspended)
    machine:props memory:props migrate_downtime:num(0,) migrate_speed:int(0,) name:dns-name
    nameserver:address-list net[n]:props node!:pve-node numa:bool numa[n]:props onboot:bool
    ostype:enum(other|wxp|w2k|w2k3|w2k8|wvista|win7|win8|win10|win11|l24|l26|solaris)
    parallel[n]:str protection:bool reboot:bool rng0:pve-qm-rng sata[n]:props scsi[n]:props
    scsihw:enum(lsi|lsi53c810|virtio-scsi-pci|virtio-scsi-single|megasas|pvscsi) searchdomain:str
    serial[n]:str shares:int(0,50000) smbios1:pve-qm-smbios1<512 smp:int(1,) sockets:int(1,)
    spice_enhancements:props sshkeys:urlencoded startdate:str startup:pve-startup-order tablet:bool
    tags:pve-tag-list tdf:bool template:bool tpmstate0:props unused[n]:props usb[n]:props
    vcpus:int(1,) vga:props virtio[n]:props virtiofs[n]:props vmgenid:str vmid!:int(100,999999999)
    vmstatestorage:pve-storage-id watchdog:pve-qm-watchdog`;

const VM = '/nodes/{node}/qemu/{vmid}';
const WHICH = 'node!:pve-node vmid!:int(100,999999999)';
const CHANGE = `${CONFIG} delete:pve-configid-list digest:str<40 force^delete:bool revert:pve-configid-list skiplock:bool`;

export const VM_PARAMETERS: Readonly<Record<string, string>> = {
  'GET /cluster/mapping/dir': 'check-node:pve-node',
  'GET /cluster/mapping/pci': 'check-node:pve-node',
  'GET /cluster/mapping/usb': 'check-node:pve-node',
  'GET /nodes/{node}/hardware/pci': 'node!:pve-node pci-class-blacklist:string-list verbose:bool',
  'GET /nodes/{node}/capabilities/qemu/machines': 'arch:enum(x86_64|aarch64) node!:pve-node',
  'GET /nodes/{node}/qemu': 'full:bool node!:pve-node',
  'POST /nodes/{node}/qemu': `${CONFIG}
    allow-identity-mismatch@9.3:bool archive:str<255 bwlimit:int(0,) force^archive:bool ha-managed:bool
    import-working-storage:pve-storage-id live-restore:bool pool:pve-poolid start:bool
    storage:pve-storage-id unique^archive:bool`,
  [`DELETE ${VM}`]: `destroy-unreferenced-disks:bool purge:bool skiplock:bool ${WHICH}`,
  [`POST ${VM}/agent/exec`]: `command!:list input-data:str<65536 ${WHICH}`,
  [`GET ${VM}/agent/exec-status`]: `pid!:int ${WHICH}`,
  [`GET ${VM}/agent/network-get-interfaces`]: WHICH,
  [`POST ${VM}/agent/ping`]: WHICH,
  [`GET ${VM}/config`]: `current:bool snapshot:pve-configid<40 ${WHICH}`,
  [`PUT ${VM}/config`]: CHANGE,
  [`POST ${VM}/config`]: `${CHANGE} background_delay:int(1,30) import-working-storage:pve-storage-id`,
  [`POST ${VM}/migrate`]: `
    bwlimit:int(0,) force:bool migration_network:CIDR migration_type:enum(secure|insecure) online:bool
    target!:pve-node targetstorage:storage-pair-list with-conntrack-state:bool with-local-disks:bool ${WHICH}`,
  [`GET ${VM}/pending`]: WHICH,
  [`GET ${VM}/snapshot`]: WHICH,
  [`GET ${VM}/status/current`]: WHICH,
  [`POST ${VM}/status/start`]: `
    force-cpu:str machine:props migratedfrom:pve-node migration_network:CIDR
    migration_type:enum(secure|insecure) nets-host-mtu:str skiplock:bool stateuri:str<128
    targetstorage:storage-pair-list timeout:int(0,) with-conntrack-state:bool ${WHICH}`,
  [`POST ${VM}/status/stop`]: `
    keepActive:bool migratedfrom:pve-node overrule-shutdown:bool skiplock:bool timeout:int(0,) ${WHICH}`,
  [`POST ${VM}/status/shutdown`]: `forceStop:bool keepActive:bool skiplock:bool timeout:int(0,) ${WHICH}`,
  [`POST ${VM}/status/reboot`]: `timeout:int(0,) ${WHICH}`,
  [`POST ${VM}/status/reset`]: `skiplock:bool ${WHICH}`,
  [`POST ${VM}/status/suspend`]: `skiplock:bool statestorage^todisk:pve-storage-id todisk:bool ${WHICH}`,
  [`POST ${VM}/status/resume`]: `nocheck:bool skiplock:bool ${WHICH}`,
};
