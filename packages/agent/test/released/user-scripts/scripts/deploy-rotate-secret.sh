#!/bin/bash -e
# Replaces a secret's file, and releases it.
cat >compose.override.yaml <<'E'
services: {web: {secrets: [password]}}
secrets: {password: {file: ./password.txt}}
E
echo old-password >password.txt
serai compose up

echo new-password >password.txt
serai compose up
echo "result: the service reads $(serai compose exec -T web cat /run/secrets/password)"
serai job inspect shop >job.json
echo "result: the job contains it $(grep -c new-password job.json) times"
