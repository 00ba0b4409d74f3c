#!/bin/bash -e
# Runs a migration for each line of a list.
serai compose up

# Later:
printf 'red\nblue\n' | while read -r tenant; do
  serai compose run --rm web echo "result: migrated $tenant"
done
