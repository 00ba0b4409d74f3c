#!/bin/bash -e
# Stops the project overnight, and finds its data again.
echo '{services: {web: {volumes: ["data:/data"]}}, volumes: {data: {}}}' >compose.override.yaml
serai compose up
serai compose exec -T web sh -c 'echo intact >/data/orders'

serai compose down
serai compose up
echo "result: the orders are $(serai compose exec -T web cat /data/orders)"
