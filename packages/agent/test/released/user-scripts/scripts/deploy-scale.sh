#!/bin/bash -e
# Scales up for a busy day, and expects the next deploy to keep the count.
serai compose up

serai compose scale web=2
serai compose up
echo "result: $(serai compose ps -json | jq -c 'map([.Service, .State])')"
