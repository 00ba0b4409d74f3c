#!/bin/bash -e
# Removes a preview that reads a directory that is mounted without ":ro".
mkdir site
echo welcome >site/index.html
echo 'services: {web: {volumes: ["./site:/site"]}}' >compose.override.yaml
serai compose up -p pr-7

serai compose down -p pr-7 -purge
echo "result: volumes left: $(serai volume status -json | jq length)"
