#!/bin/bash -e
# Checks whether the site reaches a metrics port, on which nothing listens for TCP.
echo 'services: {metrics: {image: "busybox:1", init: true, command: sleep 9999}}' >compose.override.yaml
serai compose up

serai network explain -job -group=web shop metrics:8125 || echo "result: the check exits with $?"
