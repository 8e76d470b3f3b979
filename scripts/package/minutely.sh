#!/bin/sh
# A timer for hosts without one, such as containers. Starts a run every minute, even if an earlier one is still moving a
# guest. SIGTERM reaches all runs, and the next start resumes from their journals. Flags are passed to check-and-failover.
# Within its minute, each run polls at the inventory's `interval`.
# Some container runtimes set TERM, with which the runs would count as an operator's.
unset TERM
trap 'trap "" TERM; kill -TERM 0; wait; exit 0' TERM INT
while :; do
  proxwarden check-and-failover --for 55s "$@" &
  sleep "${MINUTE:-60}" &
  wait $!
done
