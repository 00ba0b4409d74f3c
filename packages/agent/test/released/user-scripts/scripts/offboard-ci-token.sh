#!/bin/bash -e
# Replaces a pipeline's token, which it finds by name.
echo "namespace \"$NOMAD_NAMESPACE\" { policy = \"read\" }" | serai acl policy apply "$NOMAD_NAMESPACE" -
serai acl token create -name="ci.$SITE" -policy="$NOMAD_NAMESPACE" -json | jq -r .SecretID >old

accessor=$(serai acl token list -json | jq -r --arg name "ci.$SITE" '.[] | select(.Name == $name).AccessorID')
serai acl token create -name="ci.$SITE" -policy="$NOMAD_NAMESPACE" | awk '/^Secret ID/ { print $NF }' >new
serai acl token delete "$accessor"
NOMAD_TOKEN=$(cat old) serai job status || echo "result: the old token exits with $?"
echo "result: the new token has $(NOMAD_TOKEN=$(cat new) serai acl token self | grep ^Type | xargs)"
