#!/bin/bash -e
# Deploys from a checkout that lacks the file with the secrets.
echo 'services: {web: {environment: {API_KEY: "${API_KEY}"}}}' >compose.override.yaml
echo API_KEY=first-key >production.env
serai compose up --env-file production.env

serai compose up || echo "result: the release exits with $?"
echo "result: $(serai compose exec -T web env | grep ^API_KEY=)"
