# Runs each part of .ci/run in a separate job. That script installs the newer Node.js versions itself.
name: ci
on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        part: [checks, unit, scenarios, smoke, integration, e2e, faults, programs, installed]
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          # A test builds the previous release.
          fetch-depth: 0
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: '20.20'
      # Many tests need root. sudo also drops the job's variables, which would change the output of the program.
      - run: sudo chown -R root "$PWD" && sudo chmod o+x "$HOME" && sudo env "PATH=$PATH" bash .ci/run "$PART"
        env:
          PART: ${{ matrix.part }}
