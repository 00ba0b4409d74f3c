#!/bin/bash -e
# Drains the site's node before a reboot.
serai compose up

node=$(serai job allocs -json shop | jq -r 'max_by(.CreateIndex).NodeID')
trap 'serai node drain -disable -yes "$node"' EXIT
serai node drain -enable -yes -deadline 10m -m 'kernel update' "$node"
serai node status -json "$node" | jq -r '"result: \(.SchedulingEligibility) for a \(.LastDrain.Meta.message)"'
echo "result: the site serves $(curl --retry 60 "https://$SITE")"
