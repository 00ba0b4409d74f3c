#!/bin/bash -e
# Starts a drain, polls until it is over, and makes the node eligible again.
serai compose up

node=$(serai job allocs -json shop | jq -r 'max_by(.CreateIndex).NodeID')
trap 'serai node drain -disable -yes "$node"' EXIT
serai node drain -enable -yes -detach "$node"
until [ "$(serai node status -json "$node" | jq -r .LastDrain.Status)" = complete ]; do sleep 2; done
serai node eligibility -enable "$node"
echo "result: the node is $(serai node status -json "$node" | jq -r .SchedulingEligibility)"
echo "result: the site serves $(curl --retry 60 "https://$SITE")"
