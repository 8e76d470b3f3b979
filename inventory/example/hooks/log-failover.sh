#!/bin/sh
# Example hook: appends one line per failover to .lab/hooks.log in the inventory directory.
# Copy it and replace the last lines with your own commands, for example a DNS update.
#
# A hook is an executable in the inventory directory. It runs without a shell and does not inherit ProxWarden's
# environment. The details are in PROXWARDEN_* variables, and as JSON on standard input. After an interruption, the
# hook may run again with the same PROXWARDEN_OPERATION. See docs/reference/inventory.md.
set -eu

cd "$(dirname "$0")/.."
[ -d .lab ] || exit 0 # the lab was never started in this directory

printf '%s %s now runs on %s as guest %s, restored from %s (operation %s)\n' \
  "$(date -u +%Y-%m-%dT%H:%M:%SZ)" "$PROXWARDEN_CONTAINER" "$PROXWARDEN_TO_NODE" \
  "$PROXWARDEN_TO_VMID" "$PROXWARDEN_BACKUP" "$PROXWARDEN_OPERATION" >> .lab/hooks.log
