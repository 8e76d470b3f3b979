#!/bin/sh
# Workflow files that were copied from earlier releases call this.
exec node "$(dirname "$0")/../../dist/proxwarden.js" ci inventory --checked-out --inventory "$1" --against "$2"
