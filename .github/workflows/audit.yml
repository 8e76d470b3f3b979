# Comments on a pull request with its effect on which guests would recover from a node failure. Runs on your runner, which
# can reach the cluster. With this trigger the workflow comes from the base branch. Never add a step that checks out and
# runs the pull request: its inventory is only read.
name: audit
on:
  pull_request_target:
    types: [opened, reopened, synchronize]

permissions:
  contents: read
  pull-requests: write # for the comment

concurrency:
  group: audit-${{ github.event.pull_request.number }}
  cancel-in-progress: true

env:
  # The inventory directory in this repository.
  INVENTORY: inventory
  # The state directory on a runner without the service; by default /var/lib/proxwarden/state.
  STATE: ${{ vars.PROXWARDEN_STATE }}

jobs:
  audit:
    if: >-
      vars.PROXWARDEN == 'on' &&
      github.event.pull_request.head.repo.full_name == github.repository &&
      github.event.pull_request.base.ref == github.event.repository.default_branch
    runs-on: [self-hosted, proxwarden]
    timeout-minutes: 10
    steps:
      - run: proxwarden ci audit
        env:
          GITHUB_TOKEN: ${{ github.token }}
