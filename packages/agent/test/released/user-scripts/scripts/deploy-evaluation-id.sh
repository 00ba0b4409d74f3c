#!/bin/bash -e
# Reads the evaluation's ID from a detached release, to look it up.
serai compose up

VERSION=2 serai compose up -d >release.log
id=$(awk '/Evaluation ID:/ { print $NF }' release.log)
test -n "$id"
echo "result: the evaluation is for $(serai eval status -json "$id" | jq -r .JobID)"
