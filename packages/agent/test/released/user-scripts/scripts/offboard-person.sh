#!/bin/bash -e
# Ends the access of someone who was invited.
echo "namespace \"$NOMAD_NAMESPACE\" { policy = \"read\" }" | serai acl policy apply "$NOMAD_NAMESPACE" -
invitation=$(serai context invite -policy="$NOMAD_NAMESPACE" "user.$SITE" | grep -o 'serai context join .*')
SERAI_CONTEXT=$PWD/context $invitation

SERAI_CONTEXT=$PWD/context serai job status
serai acl token delete -cascade -user "user.$SITE"
SERAI_CONTEXT=$PWD/context serai job status || echo "result: their command exits with $?"
