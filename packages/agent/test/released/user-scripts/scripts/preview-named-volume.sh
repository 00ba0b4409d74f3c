#!/bin/bash -e
# Expects a preview to leave production's data alone, although their volume has a fixed name.
echo '{services: {web: {volumes: ["data:/data"]}}, volumes: {data: {name: postgres_data}}}' >compose.override.yaml
serai compose up
serai compose exec -T web sh -c 'echo intact >/data/orders'

SITE=pr-7.$SITE serai compose up -p pr-7
serai compose exec -p pr-7 -T web sh -c 'echo test >/data/orders'
serai compose down -p pr-7 -purge
echo "result: the orders are $(serai compose exec -T web cat /data/orders)"
