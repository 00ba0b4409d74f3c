#!/bin/bash -e
# Empties a node that has data, to retire it.
echo '{services: {web: {volumes: ["data:/data"]}}, volumes: {data: {}}}' >compose.override.yaml
serai compose up
serai compose exec -T web sh -c 'echo intact >/data/orders'

node=$(serai job allocs -json shop | jq -r 'max_by(.CreateIndex).NodeID')
trap 'serai node drain -disable -yes "$node"' EXIT
serai node drain -enable -move-volumes -yes "$node"
until orders=$(serai compose exec -T web cat /data/orders); do sleep 2; done
echo "result: the orders are $orders"
test "$(serai volume status -json | jq -r '.[0].NodeID')" != "$node"
echo "result: the volume is on another node"
