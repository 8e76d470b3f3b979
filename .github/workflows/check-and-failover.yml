# Runs check-and-failover on a schedule. GitHub can leave hours between its jobs, so failures are detected late; prefer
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
  # The inventory directory in this repository.
  INVENTORY: inventory
  # The state directory on a runner without the service; by default /var/lib/proxwarden/state.
  STATE: ${{ vars.PROXWARDEN_STATE }}

jobs:
  check-and-failover:
    if: vars.PROXWARDEN == 'on'
    runs-on: [self-hosted, proxwarden]
    timeout-minutes: 30
    steps:
      - run: proxwarden ci check-and-failover
        env:
          GITHUB_TOKEN: ${{ github.token }}
