#!/bin/bash -e
# Adds a worker, which inherits a HEALTHCHECK that only a web server can pass.
serai compose up

# Later:
printf 'FROM busybox:1\nHEALTHCHECK --interval=2s CMD wget -qO- 127.0.0.1:8000\n' >Dockerfile
echo 'services: {worker: {build: ., init: true, command: sleep 9999}}' >compose.override.yaml
serai compose up
echo "result: released"
