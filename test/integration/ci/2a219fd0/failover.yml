# Manual failover in two runs. The first, without `plan`, shows the plan and its ID. The second, with that ID and the
# guest's name as confirmation, executes exactly that plan, or refuses if the cluster has changed.
name: failover
run-name: failover of ${{ inputs.container }} (${{ inputs.plan && 'execute' || 'plan' }})
on:
  workflow_dispatch:
    inputs:
      container:
        description: Name of the guest in the inventory
        required: true
        type: string
      mode:
        description: 'planned: move a running guest without data loss; emergency: restore its last backup; plan: only show both'
        required: true
        type: choice
        options: [plan, planned, emergency]
      target:
        description: Target NODE or CLUSTER/NODE; leave empty to use the order in the inventory
        type: string
      backup:
        description: Backup to restore (volid), for emergency mode
        type: string
      accept-data-loss:
        description: Maximum age of that backup, for example 26h
        type: string
      reason:
        description: Reason for the failover
        required: true
        type: string
      plan:
        description: Plan ID from the first run; leave empty to show the plan
        type: string
      confirm:
        description: To execute the plan, repeat the guest's name
        type: string

permissions:
  contents: read

# No concurrency group, because GitHub cancels all queued runs of a group except the newest. ProxWarden's own locks
# ensure that no guest is moved twice.

env:
  PROXWARDEN_INVENTORY: inventory
  # Must be outside the work tree, on a persistent disk. If it is lost, guest locations are recovered from the cluster.
  PROXWARDEN_STATE: ${{ vars.PROXWARDEN_STATE || '/var/lib/proxwarden/state' }}
  # Path of ProxWarden: "." in its own repository, node_modules/proxwarden in a separate inventory repository
  TOOL: .

jobs:
  failover:
    runs-on: [self-hosted, proxwarden]
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 22
      - run: npm ci --no-audit --no-fund
      - run: bash "$TOOL/scripts/ci/failover.sh"
        env:
          CONTAINER: ${{ inputs.container }}
          MODE: ${{ inputs.mode }}
          TARGET: ${{ inputs.target }}
          BACKUP: ${{ inputs.backup }}
          ACCEPT_DATA_LOSS: ${{ inputs.accept-data-loss }}
          REASON: ${{ inputs.reason }}
          PLAN: ${{ inputs.plan }}
          CONFIRM: ${{ inputs.confirm }}
