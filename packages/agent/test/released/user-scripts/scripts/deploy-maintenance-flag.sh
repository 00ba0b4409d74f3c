#!/bin/bash -e
# Turns a flag on in the cluster, and expects the next release to keep it.
echo 'services: {web: {environment: {MAINT: "off"}}}' >compose.override.yaml
serai compose up

serai var patch nomad/jobs/shop web__MAINT=on
until serai compose exec -T web env | grep MAINT=on; do sleep 2; done
VERSION=2 serai compose up
echo "result: $(serai compose exec -T web env | grep ^MAINT=)"
