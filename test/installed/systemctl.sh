#!/bin/sh
# Stands in for systemd on a test machine. Starting the service runs its command as its user, shortened to one poll.
# The timer never fires, and is active while /run/timer exists.
unit=/etc/systemd/system/proxwarden.service
case "$*" in
'enable --now proxwarden.timer' | 'start proxwarden.timer') touch /run/timer ;;
'disable --now proxwarden.timer' | 'stop proxwarden.timer'*) rm -f /run/timer ;;
'is-active proxwarden.timer') test -e /run/timer ;;
start*proxwarden.service)
  cd / && umask 077
  user=$(sed -n 's/^User=//p' $unit)
  setpriv --reuid="$user" --regid="$user" --init-groups --inh-caps=+net_raw --ambient-caps=+net_raw \
    $(sed -n 's/ --for 55s --every [0-9]*s//; s/^ExecStart=//p' $unit) ||
    [ "$2" = --no-block ]
  ;;
daemon-reload | reset-failed* | show*) ;;
*) echo "unexpected: systemctl $*" >&2 && exit 1 ;;
esac
