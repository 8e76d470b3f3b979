# Summarizes how a pull request changes the protection of guests, in a comment and in the job summary. Runs on GitHub's
# runners, with ProxWarden from the base branch. Executes nothing from the pull request, and needs no secret.
name: inventory
on:
  pull_request:
    paths: ['inventory/**', '!inventory/example/**', '!inventory/*.md', '!inventory/schema.json']

permissions:
  contents: read
  pull-requests: write # for the comment; jobs for forks get a read-only token

concurrency:
  group: inventory-${{ github.event.pull_request.number }}
  cancel-in-progress: true

env:
  INVENTORY: inventory
  # Path of ProxWarden: "." in its own repository, node_modules/proxwarden in a separate inventory repository
  TOOL: .

jobs:
  inventory:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          path: after
          fetch-depth: 2 # include the base commit
          persist-credentials: false
      - run: git -C after worktree add --detach "$GITHUB_WORKSPACE/before" 'HEAD^1'
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 22
      - run: npm ci --no-audit --no-fund
        working-directory: before
      - run: bash "before/$TOOL/scripts/ci/inventory.sh" "after/$INVENTORY" 'HEAD^1'
        env:
          GITHUB_TOKEN: ${{ github.token }}
