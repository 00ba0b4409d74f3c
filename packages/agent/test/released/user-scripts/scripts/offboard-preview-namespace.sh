#!/bin/bash -e
# Deletes the namespace of a preview that reads a directory that is mounted without ":ro".
mkdir site
echo welcome >site/index.html
echo 'services: {web: {volumes: ["./site:/site"]}}' >compose.override.yaml
serai compose up

serai compose down -purge
serai namespace delete -cascade "$NOMAD_NAMESPACE"
echo "result: deleted"
