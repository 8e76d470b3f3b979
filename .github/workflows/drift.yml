# Records in the inventory where guests run after a failover. Opens a pull request, or an issue if jobs may not open one.
name: drift
on:
  schedule:
    - cron: '17 * * * *'
  workflow_dispatch:

permissions:
  contents: write # to push the branch
  pull-requests: write
  issues: write

concurrency:
  group: drift
  cancel-in-progress: false

env:
  # The inventory directory in this repository.
  INVENTORY: inventory
  # The state directory on a runner without the service; by default /var/lib/proxwarden/state.
  STATE: ${{ vars.PROXWARDEN_STATE }}

jobs:
  drift:
    if: vars.PROXWARDEN == 'on'
    runs-on: [self-hosted, proxwarden]
    timeout-minutes: 15
    steps:
      - run: proxwarden ci drift
        env:
          GITHUB_TOKEN: ${{ github.token }}
