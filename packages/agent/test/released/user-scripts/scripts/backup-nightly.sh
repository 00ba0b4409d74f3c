#!/bin/bash -e
# Makes and verifies a backup, and relies on the exit codes for its alert.
echo '{services: {web: {volumes: ["data:/data"]}}, volumes: {data: {}}}' >compose.override.yaml
serai compose up
serai compose exec -T web sh -c 'echo intact >/data/orders'

serai backup run shop--data
serai backup verify shop--data
echo "result: verified"
serai backup run typo || echo "result: an unknown volume exits with $?"
