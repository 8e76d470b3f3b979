# A tag `v1.2.3` becomes a release with an npm package, a Debian package, container images and their checksums.
name: release
on:
  push:
    tags: ['v*']

permissions:
  contents: write # the release

concurrency:
  group: release-${{ github.ref }}
  cancel-in-progress: false

jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 22
      - run: npm ci --no-audit --no-fund
      # The arm64 image (Raspberry Pi) is built and tested in an emulator.
      - run: sudo apt-get update -qq && sudo apt-get install -y -qq qemu-user-static
      - run: node --import=tsx scripts/package/release.ts
        env:
          GH_TOKEN: ${{ github.token }}
          # Optional: an armored OpenPGP secret key without a passphrase. It makes the release an apt repository.
          APT_SIGNING_KEY: ${{ secrets.APT_SIGNING_KEY }}
