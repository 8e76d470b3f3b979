#!/usr/bin/env bash
# After a failover, opens a pull request that records the new home nodes in the inventory, or an issue if that is not
# possible. Keeps it up to date, and closes it once every guest is on its home node. Needs only the job's token.
set -euo pipefail
. "$(dirname "$0")/lib.sh"
state_outside
branch=proxwarden/drift
said=$(mktemp)
trap 'rm -f "$said"' EXIT

guarded plain check || true
code=0
plain drift --write >"$said" 2>&1 || code=$?
guarded cat "$said"
block <"$said" | summary
case $code in
0) node "$ci/github.mjs" settle "$branch" && exit ;;
3) ;;
*) echo "::error::drift exited with $code" && exit "$code" ;;
esac
{
  echo 'These guests are not on their home nodes:'
  echo
  found=$(block <"$said")
  echo "${found//"$GITHUB_WORKSPACE/"/}"
  echo
  echo 'Merge this change to make the current nodes their home nodes, or move them back with `proxwarden failback NAME`. Also check that their `nodes:` still list suitable target nodes.'
  echo 'A push from a job triggers no other workflow. To run the checks, close and reopen the pull request.'
} >"$said.md"
mv "$said.md" "$said"

if git diff --quiet; then
  node "$ci/github.mjs" issue "$branch" "$said"
  exit
fi
git -c user.name=ProxWarden -c user.email=proxwarden@users.noreply.github.com commit --quiet -am 'Record the new home nodes after a failover'
# Push only if the content has changed.
if ! git fetch --quiet origin "$branch" 2>/dev/null || [ "$(git rev-parse 'FETCH_HEAD^{tree}')" != "$(git rev-parse 'HEAD^{tree}')" ]; then
  git push --quiet --force origin "HEAD:refs/heads/$branch"
fi
node "$ci/github.mjs" pull-request "$branch" "$said"
