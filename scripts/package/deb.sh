#!/bin/sh
# Builds the Debian package (deb.ts) in the given directory (default: the current one), and prints its path.
out=$(realpath "${1:-.}")
cd "$(dirname "$0")/../.." || exit
# After a `git pull`, dist/ is outdated. CI has just built it.
[ -n "${PROXWARDEN_SKIP_BUILD:-}" ] || node scripts/dev/build.mjs || exit
exec node --import=tsx scripts/package/deb.ts "$out"
