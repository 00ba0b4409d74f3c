#!/bin/bash -e
# Deletes a team's volumes, which keep its namespace from being deleted.
echo '{services: {web: {volumes: ["data:/data"]}}, volumes: {data: {}}}' >compose.override.yaml
serai compose up
serai compose exec -T web sh -c 'echo intact >/data/orders'

serai compose down
serai namespace delete -cascade "$NOMAD_NAMESPACE" || echo "result: with a volume, it exits with $?"
serai volume status -json | jq -r '.[].ID' | xargs -n 1 serai volume delete -type=host
serai namespace delete -cascade "$NOMAD_NAMESPACE"
echo "result: deleted"
