# shellcheck shell=bash
# Bash completion for gluster-eventsapi.
complete -W 'status webhook-add webhook-mod webhook-del webhook-test config-get config-set config-reset sync reload
  --json --bearer_token --secret --name' gluster-eventsapi
