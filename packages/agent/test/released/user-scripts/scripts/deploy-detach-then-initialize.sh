#!/bin/bash -e
# Starts a service in the background, and then runs the step that makes it healthy.
echo 'services: {web: {healthcheck: {test: cat /tmp/initialized, interval: 2s}}}' >compose.override.yaml
serai compose up -d -wait=false
until serai compose exec -T web touch /tmp/initialized; do sleep 2; done
echo "result: the site serves $(curl --retry 60 "https://$SITE")"
