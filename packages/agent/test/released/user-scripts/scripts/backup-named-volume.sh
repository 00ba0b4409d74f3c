#!/bin/bash -e
# Backs up a volume that has a `name` in the Compose file.
echo '{services: {web: {volumes: ["data:/data"]}}, volumes: {data: {name: postgres_data}}}' >compose.override.yaml
serai compose up
serai compose exec -T web sh -c 'echo intact >/data/orders'

serai backup run shared.postgres_data
echo "result: backed up"
