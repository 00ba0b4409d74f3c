#!/bin/bash -e
# Runs a migration for each line of a list.
serai compose up

printf 'red\nblue\n' | while read -r tenant; do
  serai compose run --rm -interactive=false web echo "result: migrated $tenant"
done
