#!/usr/bin/env bash
# Runs check-and-failover once. Operations run in processes that outlive the job, so the next job can monitor other guests.
set -euo pipefail
. "$(dirname "$0")/lib.sh"
state_outside
code=0
# Without this, the runner kills the processes that a job leaves behind.
RUNNER_TRACKING_ID='' proxwarden check-and-failover --detach || code=$?
{
  echo "### check-and-failover: exit $code"
  { plain status 2>&1 || true; } | block
} | summary
echo "code=$code" >>"$GITHUB_OUTPUT"
case $code in
0 | 75) ;;
3) echo '::warning::a guest is unhealthy and its failures are being counted, or a failover has started' ;;
4) echo '::error::blocked: action required (see the job summary)' && exit 4 ;;
*) echo "::error::check-and-failover exited with $code" && exit "$code" ;;
esac
