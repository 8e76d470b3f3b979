# Records in the inventory where guests run after a failover. Opens a pull request, or an issue if jobs may not open one.
name: drift
on:
  schedule:
    - cron: '17 * * * *'
  workflow_run:
    workflows: [failover]
    types: [completed]
  workflow_dispatch:

permissions:
  contents: write # to push the branch
  pull-requests: write
  issues: write

concurrency:
  group: drift
  cancel-in-progress: false

env:
  PROXWARDEN_INVENTORY: inventory
  # Must be outside the work tree, on a persistent disk. If it is lost, guest locations are recovered from the cluster.
  PROXWARDEN_STATE: ${{ vars.PROXWARDEN_STATE || '/var/lib/proxwarden/state' }}
  # Path of ProxWarden: "." in its own repository, node_modules/proxwarden in a separate inventory repository
  TOOL: .

jobs:
  drift:
    if: vars.PROXWARDEN == 'on'
    runs-on: [self-hosted, proxwarden]
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          ref: ${{ github.event.repository.default_branch }}
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 22
      - run: npm ci --no-audit --no-fund
      - run: bash "$TOOL/scripts/ci/drift.sh"
        env:
          GITHUB_TOKEN: ${{ github.token }}
