# Validates a pull request, and comments how it changes the protection of guests. Uses ProxWarden from the base branch,
# and executes nothing from the pull request. Its runner needs only git and Node.js, and must have no secrets.
name: inventory
on:
  pull_request:
    types: [opened, reopened, synchronize]
    paths: ['inventory/**', '!inventory/example/**', '!inventory/*.md', '!inventory/schema.json'] # only in ProxWarden's repository

permissions:
  contents: read
  pull-requests: write # for the comment; jobs for forks get a read-only token

concurrency:
  group: inventory-${{ github.event.pull_request.number }}
  cancel-in-progress: true

env:
  # The inventory directory in this repository.
  INVENTORY: inventory

jobs:
  inventory:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - name: Check out the base branch
        run: |
          git init --quiet
          git -c credential.helper= -c 'credential.helper=!echo username=job; echo "password=$GITHUB_TOKEN"; :' \
            fetch --quiet --depth=1 "${GITHUB_SERVER_URL%/}/$GITHUB_REPOSITORY.git" "refs/heads/$GITHUB_BASE_REF"
          git checkout --quiet --force FETCH_HEAD
        env:
          GITHUB_TOKEN: ${{ github.token }}
      - run: npm ci --no-audit --no-fund # only in ProxWarden's repository
      - run: node dist/proxwarden.js ci inventory
        env:
          GITHUB_TOKEN: ${{ github.token }}
