# Runs check-and-failover on a schedule. GitHub starts it every five minutes at best, so failures are detected late; prefer
# `proxwarden install` (systemd or cron). ProxWarden measures the time between runs, so `interval` needs no change.
# The token is a file on the runner (api.token: file:…), so no secret is stored in GitHub.
# Nothing runs until the repository variable PROXWARDEN is set to "on".
name: check-and-failover
on:
  schedule:
    - cron: '*/5 * * * *'
  workflow_dispatch:

permissions:
  contents: read

# A separate group, so that a newer run replaces only a queued run of this workflow, never a queued failover.
concurrency:
  group: check-and-failover
  cancel-in-progress: false

env:
  PROXWARDEN_INVENTORY: inventory
  # Must be outside the work tree, on a persistent disk. If it is lost, guest locations are recovered from the cluster.
  PROXWARDEN_STATE: ${{ vars.PROXWARDEN_STATE || '/var/lib/proxwarden/state' }}
  # Path of ProxWarden: "." in its own repository, node_modules/proxwarden in a separate inventory repository
  TOOL: .

jobs:
  check-and-failover:
    if: vars.PROXWARDEN == 'on'
    runs-on: [self-hosted, proxwarden]
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 22
      - run: npm ci --no-audit --no-fund
      - run: bash "$TOOL/scripts/ci/check-and-failover.sh"
