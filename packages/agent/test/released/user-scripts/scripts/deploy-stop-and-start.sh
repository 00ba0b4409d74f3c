#!/bin/bash -e
# Stops a service, repairs its data in a one-off container, and starts it again.
echo '{services: {web: {volumes: ["data:/data"]}}, volumes: {data: {}}}' >compose.override.yaml
serai compose up
serai compose exec -T web sh -c 'echo intact >/data/orders'

serai compose stop web
serai compose run --rm web sh -c 'echo repaired >/data/orders'
serai compose start web
serai compose cp web:/data/orders orders
echo "result: the orders are $(cat orders)"
