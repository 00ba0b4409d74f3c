#!/bin/bash -e
# Restores the last backup after a mistake.
echo '{services: {web: {volumes: ["data:/data"]}}, volumes: {data: {}}}' >compose.override.yaml
serai compose up
serai compose exec -T web sh -c 'echo intact >/data/orders'
serai backup run shop--data

serai compose exec -T web sh -c 'echo damaged >/data/orders'
serai volume restore shop--data
until orders=$(serai compose exec -T web cat /data/orders); do sleep 2; done
echo "result: the orders are $orders"
