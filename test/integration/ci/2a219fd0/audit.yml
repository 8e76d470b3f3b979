# Comments on a pull request with its effect on which guests would recover from a node failure. Runs on your runner, which
# can reach the cluster. The workflow and ProxWarden come from the default branch; the pull request's inventory is only read.
name: audit
on:
  workflow_run:
    workflows: [inventory]
    types: [completed]

permissions:
  contents: read
  pull-requests: write # for the comment

concurrency:
  group: audit-${{ github.event.workflow_run.head_branch }}
  cancel-in-progress: true

env:
  PROXWARDEN_INVENTORY: inventory
  PROXWARDEN_STATE: ${{ vars.PROXWARDEN_STATE || '/var/lib/proxwarden/state' }}
  # Path of ProxWarden: "." in its own repository, node_modules/proxwarden in a separate inventory repository
  TOOL: .

jobs:
  audit:
    # For a pull request from a fork, GitHub leaves this list empty.
    if: vars.PROXWARDEN == 'on' && github.event.workflow_run.conclusion == 'success' && github.event.workflow_run.pull_requests[0]
    runs-on: [self-hosted, proxwarden]
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          ref: ${{ github.event.repository.default_branch }}
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 22
      - run: npm ci --no-audit --no-fund
      - run: bash "$TOOL/scripts/ci/audit.sh"
        env:
          PULL: ${{ github.event.workflow_run.pull_requests[0].number }}
          GITHUB_TOKEN: ${{ github.token }}
