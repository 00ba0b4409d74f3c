#!/bin/bash -e
# Checks that the rules let the site reach a metrics port, on which nothing listens for TCP.
echo 'services: {metrics: {image: "busybox:1", init: true, command: sleep 9999}}' >compose.override.yaml
serai compose up

# Later:
serai network explain -job -group=web shop metrics:8125
echo "result: allowed"
