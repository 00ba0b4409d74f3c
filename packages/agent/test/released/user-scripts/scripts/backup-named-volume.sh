#!/bin/bash -e
# Backs up a volume that has a `name` in the Compose file.
echo '{services: {web: {volumes: ["data:/data"]}}, volumes: {data: {name: postgres_data}}}' >compose.override.yaml
serai compose up
serai compose exec -T web sh -c 'echo intact >/data/orders'

# Later:
serai backup run shop--name.postgres_data
echo "result: backed up"
