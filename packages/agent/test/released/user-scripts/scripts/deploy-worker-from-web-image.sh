#!/bin/bash -e
# Adds a worker, which turns off the inherited HEALTHCHECK that only a web server can pass.
serai compose up

printf 'FROM busybox:1\nHEALTHCHECK --interval=2s CMD wget -qO- 127.0.0.1:8000\n' >Dockerfile
echo 'services: {worker: {build: ., init: true, command: sleep 9999, healthcheck: {disable: true}}}' >compose.override.yaml
serai compose up
echo "result: released"
