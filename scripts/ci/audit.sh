#!/usr/bin/env bash
# Reports how the pull request PULL changes which guests would recover from a node failure. Its inventory is evaluated
# against what this branch's inventory observes: none of its programs is run, and none of its hosts is contacted.
set -euo pipefail
. "$(dirname "$0")/lib.sh"
state_outside
[[ $PULL =~ ^[0-9]+$ ]] || refuse 'PULL is not a pull request number'
said=$(mktemp)
trap 'rm -f "$said"' EXIT

git fetch --quiet --depth=1 origin "refs/pull/$PULL/merge"
code=0
plain audit --with FETCH_HEAD --markdown >"$said" || code=$?
summary <"$said"
guarded cat "$said"
# 3: a guest would no longer recover, which is for the reviewer to judge.
[ "$code" = 0 ] || [ "$code" = 3 ] || exit "$code"
node "$ci/github.mjs" comment proxwarden-audit "$said"
