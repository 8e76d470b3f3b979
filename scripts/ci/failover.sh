#!/usr/bin/env bash
# Manual failover in two workflow runs. Without PLAN, shows the plan and its ID. With PLAN and the guest's name as
# confirmation, executes exactly that plan or refuses.
set -euo pipefail
. "$(dirname "$0")/lib.sh"
state_outside
[[ $CONTAINER =~ ^[A-Za-z0-9][A-Za-z0-9._-]*$ ]] || refuse 'invalid guest name'
[[ $MODE =~ ^(plan|planned|emergency)$ ]] || refuse 'the mode must be plan, planned or emergency'
{
  echo "### Failover of $CONTAINER"
  printf 'requested by %s\nreason: %s\n' "$GITHUB_ACTOR" "$REASON" | block
} | summary

if [ -n "$PLAN" ]; then
  [ "$MODE" != plan ] || refuse 'mode "plan" only shows plans; to execute one, run the workflow with the mode of that plan'
  [[ $PLAN =~ ^[0-9a-f]+$ ]] || refuse 'invalid plan ID'
  [ "$CONFIRM" = "$CONTAINER" ] || refuse "nothing was done; enter the guest's name ($CONTAINER) in the confirm field"
  flags=("--plan=$PLAN")
  # Mode planned promises no data loss, so it must not execute an emergency plan.
  [ "$MODE" != planned ] || flags+=(--planned)
  said=$(mktemp)
  code=0
  proxwarden failover "$CONTAINER" "${flags[@]}" 2>&1 | tee "$said" || code=$?
  grep -v '^::' "$said" | block | summary
  rm -f "$said"
  exit "$code"
fi

flags=()
[ -z "$TARGET" ] || flags+=("--to=$TARGET")
emergency=()
[ -z "$BACKUP" ] || emergency+=("--backup=$BACKUP")
[ -z "$ACCEPT_DATA_LOSS" ] || emergency+=("--accept-data-loss=$ACCEPT_DATA_LOSS")
[ "$MODE" != planned ] || [ ${#emergency[@]} = 0 ] || refuse 'a planned move uses a new backup; leave backup and accept-data-loss empty'
case $MODE in plan) modes=(planned emergency) ;; *) modes=("$MODE") ;; esac
made=0
code=0
for mode in "${modes[@]}"; do
  more=(--dry-run)
  # A planned move is made from a fresh backup.
  if [ "$mode" = planned ]; then more+=(--planned); else more+=("${emergency[@]}"); fi
  one=0
  said=$(plain failover "$CONTAINER" "${flags[@]}" "${more[@]}" 2>&1) || one=$?
  guarded printf '%s: exit %s\n%s\n' "$mode" "$one" "$said"
  {
    echo "#### mode: $mode"
    printf '%s\n' "$said" | block
  } | summary
  if [ "$one" = 3 ]; then
    # A dry run that made a plan exits with 3.
    json=$(plain failover "$CONTAINER" "${flags[@]}" "${more[@]}" --json) || [ $? = 3 ] || refuse 'no plan was created'
    id=$(node -p 'JSON.parse(require("node:fs").readFileSync(0, "utf8")).plan ?? ""' <<<"$json")
    [ -n "$id" ] || refuse 'no plan was created'
    # The id is a digest of the actions. Offer only the plan that the summary shows.
    [[ $said == *"$id"* ]] || refuse 'the cluster changed while the plan was being created; run the workflow again'
    made=$((made + 1))
    echo "$mode=$id" >>"$GITHUB_OUTPUT"
    printf 'To execute this plan, run the workflow again within 30 minutes with mode `%s`, plan `%s`, confirm `%s`.\n\n' "$mode" "$id" "$CONTAINER" | summary
  else
    code=$one
  fi
done
[ "$made" -gt 0 ] || exit "$code"
