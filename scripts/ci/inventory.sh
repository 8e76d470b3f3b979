#!/usr/bin/env bash
# inventory.sh DIR BEFORE: validates a pull request's inventory in DIR, and reports how it changes protection compared
# with BEFORE, the git ref of its base. Executes nothing from either version. Posts a comment, except on pull requests
# from forks, whose token is read-only.
set -euo pipefail
. "$(dirname "$0")/lib.sh"
after=$1 before=$2
said=$(mktemp)
trap 'rm -f "$said"' EXIT

code=0
plain validate --inventory "$after" >"$said" 2>&1 || code=$?
if [ "$code" != 0 ]; then
  # Annotate the faulty lines. The full text is printed below.
  proxwarden validate --inventory "$after" 2>&1 | grep '^::error ' || true
  found=$(block <"$said")
  printf '### The inventory is not valid\n\n%s\n' "$found" >"$said"
elif git -C "$after" rev-parse --verify --quiet "$before:./" >/dev/null; then
  plain validate --inventory "$after" --against "$before" --markdown >"$said" || code=$?
  # 3: protection changes, which is not an error in a pull request.
  [ "$code" != 3 ] || code=0
else
  printf '### New inventory\n\n' >"$said"
  plain validate --inventory "$after" >>"$said" || code=$?
fi
summary <"$said"
guarded cat "$said"
guarded node "$ci/github.mjs" comment proxwarden-inventory "$said"
exit "$code"
