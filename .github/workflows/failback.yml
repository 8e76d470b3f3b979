# Manual failback in two runs. The first, without `plan`, shows the plan and its ID. The second, with that ID and a
# typed confirmation, executes exactly that plan, or refuses if the cluster has changed.
name: failback
run-name: failback of ${{ inputs.node || inputs.guests }} (${{ inputs.plan && 'execute' || 'plan' }})
on:
  workflow_dispatch:
    inputs:
      node:
        description: Repaired node, to move all of its guests back
        type: string
      guests:
        description: Or the names of guests, separated by spaces
        type: string
      mode:
        description: 'original-vmid: archive the original, then overwrite it; keep-original: use a new vmid'
        type: choice
        options: [original-vmid, keep-original]
        default: original-vmid
      accept-loss:
        description: Losses to accept for one guest, as a refused plan names them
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
  failback:
    runs-on: [self-hosted, "${{ inputs.runner || 'proxwarden' }}"]
    timeout-minutes: 360
    steps:
      - run: proxwarden ci failback
        env:
          GITHUB_TOKEN: ${{ github.token }}
          NODE: ${{ inputs.node }}
          GUESTS: ${{ inputs.guests }}
          MODE: ${{ inputs.mode }}
          ACCEPT_LOSS: ${{ inputs.accept-loss }}
          RUNNER: ${{ inputs.runner }}
          REASON: ${{ inputs.reason }}
          PLAN: ${{ inputs.plan }}
          CONFIRM: ${{ inputs.confirm }}
