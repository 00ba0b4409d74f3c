#!/bin/bash -e
# Scales a service that reads a directory that is mounted without ":ro".
mkdir site
echo welcome >site/index.html
echo 'services: {web: {volumes: ["./site:/site"]}}' >compose.override.yaml
serai compose up

first=$(serai compose ps -json | jq -r '.[0].Allocation')
serai compose scale web=2
serai alloc status -t 'result: the first instance is to {{.DesiredStatus}}' "$first"
