#!/bin/bash -e
# Deploys on every commit, also if nothing has changed.
serai compose up
serai compose exec -T web sh -c 'echo warm >/tmp/cache'

serai compose up
echo "result: the cache is $(serai compose exec -T web cat /tmp/cache)"
