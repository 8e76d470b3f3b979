# Manual failover in two runs. The first, without `plan`, shows the plan and its ID. The second, with that ID and a
# typed confirmation, executes exactly that plan, or refuses if the cluster has changed.
name: failover
run-name: failover of ${{ inputs.node || inputs.guests }} (${{ inputs.plan && 'execute' || 'plan' }})
on:
  workflow_dispatch:
    inputs:
      node:
        description: Failed node, to recover all of its guests
        type: string
      guests:
        description: Or the names of guests, separated by spaces
        type: string
      mode:
        description: 'emergency: restore the last backup; planned: move running guests without data loss; plan: only show both'
        type: choice
        options: [emergency, planned, plan]
        default: emergency
      target:
        description: Target NODE or CLUSTER/NODE; leave empty to use the order in the inventory
        type: string
      backup:
        description: Backup to restore (volid or latest), for one guest in emergency mode
        type: string
      accept-data-loss:
        description: Maximum age of that backup, for example 26h
        type: string
      runner:
        description: If several nodes have a runner, the name of one that is online
        type: string
      reason:
        description: Reason, for the journal
        required: true
        type: string
      plan:
        description: Plan ID from the first run; leave empty to show the plan
        type: string
      confirm:
        description: To execute the plan, type the confirmation that it shows
        type: string

permissions:
  contents: read

# No concurrency group, because GitHub cancels all queued runs of a group except the newest. ProxWarden's own locks
# ensure that no guest is moved twice.

env:
  # The inventory directory in this repository.
  INVENTORY: inventory
  # The state directory on a runner without the service; by default /var/lib/proxwarden/state.
  STATE: ${{ vars.PROXWARDEN_STATE }}

jobs:
  failover:
    runs-on: [self-hosted, "${{ inputs.runner || 'proxwarden' }}"]
    timeout-minutes: 360
    steps:
      - run: proxwarden ci failover
        env:
          GITHUB_TOKEN: ${{ github.token }}
          NODE: ${{ inputs.node }}
          GUESTS: ${{ inputs.guests }}
          MODE: ${{ inputs.mode }}
          TARGET: ${{ inputs.target }}
          BACKUP: ${{ inputs.backup }}
          ACCEPT_DATA_LOSS: ${{ inputs.accept-data-loss }}
          RUNNER: ${{ inputs.runner }}
          REASON: ${{ inputs.reason }}
          PLAN: ${{ inputs.plan }}
          CONFIRM: ${{ inputs.confirm }}
