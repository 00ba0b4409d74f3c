#!/bin/bash -e
# Downloads an archive of the data, and loads it again.
echo '{services: {web: {volumes: ["data:/data"]}}, volumes: {data: {}}}' >compose.override.yaml
serai compose up
serai compose exec -T web sh -c 'echo intact >/data/orders'

serai compose exec -T web busybox tar -c -C /data orders >dump.tar
serai compose exec -T web busybox rm /data/orders
serai compose exec -T web busybox tar -x -C /data <dump.tar
echo "result: the orders are $(serai compose exec -T web cat /data/orders)"
