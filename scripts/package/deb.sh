#!/bin/sh
# Builds the Debian package (deb.ts) in the given directory (default: the current one), and prints its path.
out=$(realpath "${1:-.}")
cd "$(dirname "$0")/../.." && exec node scripts/dev/run.mjs scripts/package/deb.ts "$out"
