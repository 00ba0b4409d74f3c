#!/bin/bash -e
# Removes all previews by name, from a scheduled job that has no Compose file.
echo '{services: {web: {volumes: ["data:/data"]}}, volumes: {data: {}}}' >compose.override.yaml
serai compose up -p pr-7

rm compose*.yaml
for project in $(serai job status | awk '/^pr-/ { print $1 }'); do
  serai compose down -p "$project" -purge
  echo "result: removed $project"
done
echo "result: volumes left: $(serai volume status -json | jq length)"
serai var get nomad/jobs/pr-7 || echo "result: its secrets are gone"
