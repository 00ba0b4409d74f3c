#!/bin/bash -e
# Brings back a project that was purged by accident.
echo '{services: {web: {volumes: ["data:/data"]}}, volumes: {data: {}}}' >compose.override.yaml
serai compose up
serai compose exec -T web sh -c 'echo intact >/data/orders'
serai backup run shop--data
serai compose down -purge

serai volume restore shop--data
serai compose up
echo "result: the orders are $(serai compose exec -T web cat /data/orders)"
