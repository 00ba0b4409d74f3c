#!/bin/bash -e
# Relies on a failed migration to stop the release.
cat >compose.override.yaml <<'E'
services:
  web:
    depends_on: {migrate: {condition: service_completed_successfully}}
  migrate:
    image: busybox:1
    command: sh -c 'test "$$VERSION" != 2'
    environment: {VERSION: "${VERSION:-1}"}
E
serai compose up

VERSION=2 serai compose up || echo "result: the release exits with $?"
echo "result: the site serves $(curl --retry 30 "https://$SITE")"
