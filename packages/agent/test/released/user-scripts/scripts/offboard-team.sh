#!/bin/bash -e
# Deletes a team's namespace with its running project, its policy and its token.
echo "namespace \"$NOMAD_NAMESPACE\" { policy = \"read\" }" | serai acl policy apply "$NOMAD_NAMESPACE" -
serai acl token create -policy="$NOMAD_NAMESPACE" -t '{{.SecretID}}' >token
serai compose up

serai namespace delete "$NOMAD_NAMESPACE" || echo "result: without -cascade, it exits with $?"
serai namespace delete -cascade "$NOMAD_NAMESPACE"
serai namespace status "$NOMAD_NAMESPACE" || echo "result: the namespace is gone"
NOMAD_TOKEN=$(cat token) serai acl token self || echo "result: the token is rejected"
